# shellcheck shell=sh
# Points rabbitmq-server, rabbitmqctl and devices.py at this folder. Run `. ./env.sh` here, in each shell.
export DEVICES_FOLDER="$PWD"
export DEVICES_LISTENER="${DEVICES_LISTENER:-0.0.0.0:8883}"

export RABBITMQ_CONFIG_FILE="$PWD/rabbitmq.conf"
export RABBITMQ_ENABLED_PLUGINS_FILE="$PWD/enabled_plugins"
export RABBITMQ_MNESIA_BASE="$PWD/data"
export RABBITMQ_LOG_BASE="$PWD/data"
# The data is stored under this name. With the default, a new host name would start an empty broker.
export RABBITMQ_NODENAME=devices@localhost

# Erlang's own ports stay on this machine.
export ERL_EPMD_ADDRESS=127.0.0.1
export RABBITMQ_CTL_ERL_ARGS="-kernel inet_dist_use_interface {127,0,0,1}"
