#!/bin/sh
# Starts RabbitMQ, and creates the file $1 when it has imported its definitions. Begins as root.
set -eu
ready=$1
here=$(dirname "$0")

rm -f "$ready"
escript "$here/rabbitmq_amend.escript" "$here/rabbitmq_amendments.erl" "$RABBITMQ_HOME/plugins"

# Whoever has the cookie controls the node, and Erlang would derive it from the clock.
cookie=$HOME/.erlang.cookie
rm -f "$cookie"
(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >"$cookie")
chown rabbitmq: "$cookie"

exec docker-entrypoint.sh rabbitmq-server -eval "spawn(fun Wait() ->
    case rabbit:is_running() of true -> file:write_file(\"$ready\", []); false -> timer:sleep(100), Wait() end
end)"
