#!/bin/sh
# RabbitMQ's programs run as its user; any other command runs as it is.
set -e

case ${1:-}:$(id -u) in
  rabbitmq*:0) set -- setpriv --reuid=rabbitmq --regid=rabbitmq --init-groups "$@" ;;
esac
exec "$@"
