# Starts a Kafka node when its disk has room, and stops it before the disk is full. Passes its log level on.
#
# When Kafka recovers a log, it takes any IOException for a corrupt segment, and empties that segment
# (LogLoader.recoverLog). Recovery writes indexes and a producer snapshot, so a full disk erases intact
# messages. The metadata log is recovered at every start, the other logs after a crash.
#
# $0 has the metrics agent's settings, and "$@" is the image's start command. The script is part of the
# container's command, without its comment lines: any other change restarts every node. It uses only bash and
# coreutils, which every image has. `health` reads the file `waits-for-disk`, and a runbook names `use-reserve`.

data=$KAFKA_LOG_DIRS
# In memory in every image, and empty after each restart.
scratch=${NODE_SCRATCH:-/dev/shm}
waiting=$scratch/waits-for-disk
use_reserve=$scratch/use-reserve
stopping=$scratch/stops-for-disk
logging=$scratch/log4j2.properties
mib=1048576
# A broker cannot stop cleanly without the controllers. They write little, so they stay longer on a shared disk.
[[ $KAFKA_PROCESS_ROLES == controller ]] && share=4 || share=1

# Sets free_mib, free_inodes and reserve_mib. A file system that reports no size or no inodes has no such limit.
measure() {
  local blocks=0 available=0 block_size=0 inodes=0
  read -r blocks available block_size inodes free_inodes < <(stat -f -c '%b %a %S %c %d' "$data")
  free_mib=$((blocks ? available * block_size / mib : 1 << 40))
  free_inodes=$((inodes ? free_inodes : 1 << 40))
  reserve_mib=$((blocks * block_size / mib / 50))
  reserve_mib=$(((reserve_mib < 64 ? 64 : reserve_mib > 512 ? 512 : reserve_mib) / share))
}

# Succeeds if fewer than $1 MiB or $2 inodes are free, and says which in $shortage.
lacks() {
  shortage=
  ((free_inodes >= $2)) || shortage="$free_inodes inodes are free, and it needs $2"
  ((free_mib >= $1)) || shortage="$free_mib MiB are free, and it needs $1"
  [[ $shortage ]]
}

# Recovery writes about four small files for each partition. Index files mostly have their blocks already.
lacks_room_to_start() {
  local partitions=("$data"/*/)
  measure
  [[ ! -e $use_reserve ]] || reserve_mib=0
  lacks $((reserve_mib + 48 + ${#partitions[@]} / 16)) $((2000 + 4 * ${#partitions[@]}))
}

wait_for_room() {
  local said_at=-60
  while lacks_room_to_start; do
    echo "$shortage" >"$waiting"
    if ((SECONDS - said_at >= 60)); then
      said_at=$SECONDS
      echo "Kafka waits for room on the disk of $data: $shortage. Free some, and delete no file of Kafka's."
    fi
    sleep 1 &
    wait $!
  done
  # The empty file tells `health` that the container has not restarted for a crash.
  [[ ! -e $waiting ]] || : >"$waiting"
}

# Writes Log4j's configuration if the file `log-level` has a new level. Log4j rereads it. A file that is damaged,
# or being written, changes nothing. Three loggers never go below WARN: two print whole requests, which have
# credentials, and one every state change of every partition, which slows down a broker that becomes leader.
follow_log_level() {
  local wanted=INFO quiet=WARN name
  [[ ! -f $data/log-level ]] || read -r wanted <"$data/log-level"
  [[ $wanted =~ ^(DEBUG|INFO|WARN|ERROR)$ ]] || wanted=${log_level:-INFO}
  [[ $wanted != "$log_level" ]] || return 0
  log_level=$wanted
  [[ $log_level != ERROR ]] || quiet=ERROR
  {
    printf '%s\n' monitorInterval=2 appender.out.type=Console appender.out.name=OUT \
      appender.out.layout.type=PatternLayout 'appender.out.layout.pattern=[%d] %p %m (%c)%n' \
      rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"
    for name in kafka.request.logger 'kafka.network.RequestChannel$' state.change.logger; do
      printf 'logger.%s.%s\n' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"
    done
  } >"$logging.new" && mv "$logging.new" "$logging"
}

# A node that uses its reserve gets it back once the disk has twice that room.
wait_until_reserve_is_reached() {
  while sleep 0.5; do
    follow_log_level
    measure
    if [[ -e $use_reserve ]]; then
      if ((free_mib < 2 * reserve_mib)); then reserve_mib=16; else rm "$use_reserve"; fi
    fi
    if lacks $reserve_mib $((1000 / share)); then return; fi
  done
  exit
}

# A broker that stops waits up to 5 minutes for a controller's consent, and takes writes meanwhile. So Kafka is
# frozen once half of the remaining room has gone, and finishes its stop when there is room.
stop_before_disk_is_full() {
  wait_until_reserve_is_reached
  echo "Kafka stops, because the disk of $data is nearly full: $shortage. It starts again when there is room."
  : >"$stopping"
  kill -TERM $kafka
  while :; do
    local least_mib=$(((free_mib < reserve_mib ? free_mib : reserve_mib) / 2 + 1))
    until lacks $least_mib 100; do
      sleep 0.1
      measure
    done
    kill -STOP $kafka
    echo "Kafka is frozen, because the disk of $data fills faster than it stops."
    wait_for_room
    kill -CONT $kafka
    measure
  done
}

# Running out of file descriptors is an IOException, too. Kafka keeps each segment open.
require_file_descriptors() {
  local segments=("$data"/*/*.log "$data"/*/*.txnindex)
  if ((${#segments[@]} + 256 > $(ulimit -Hn))); then
    echo "ERROR Too many open files: Kafka needs over $((${#segments[@]} + 256)), and may open $(ulimit -Hn)." >&2
    exit 1
  fi
}

# A broker closes its listeners as soon as a controller has consented to its stop.
waits_for_consent() {
  [[ $KAFKA_LISTENERS =~ (CLIENT|HEALTH)://[^:]*:([0-9]+) ]] && : 2>/dev/null <>"/dev/tcp/127.0.0.1/${BASH_REMATCH[2]}"
}

# No consent comes without a quorum, as for the last broker of a destroy. Docker would kill it after a minute.
# While there is a quorum, the metadata log grows twice a second, unless somebody has changed that interval.
kill_without_quorum() {
  local quiet_seconds=0 before= now
  [[ ! $KAFKA_METADATA_MAX_IDLE_INTERVAL_MS ]] || return
  while ((quiet_seconds < 10)); do
    sleep 1
    waits_for_consent || return
    now=$(wc -c "$data"/__cluster_metadata-0/*.log </dev/null 2>&1)
    if [[ $now == "$before" ]]; then ((++quiet_seconds)); else quiet_seconds=0; fi
    before=$now
  done
  echo "Kafka is killed, because it cannot stop cleanly without a quorum. It recovers its logs at the next start."
  kill -KILL $kafka
}

# Passes `docker stop` on, also to a frozen Kafka. Docker kills the container when its time is up.
end_with_kafka() {
  trap '' TERM INT
  kill $watcher 2>/dev/null
  kill -TERM $kafka
  kill -CONT $kafka
  kill_without_quorum &
  wait $kafka 2>/dev/null
  exit $?
}

# Process 1 gets no signal that it has no handler for.
trap 'exit 143' TERM INT
shopt -s nullglob

# Another program can take the room while Kafka recovers. So the JVM ends when the error is thrown, before
# Kafka can catch it. "io." matches the classes of java.io and java.nio, but none that quotes a client's text.
printf '%s\n' -XX:+UnlockDiagnosticVMOptions -XX:AbortVMOnException=io. \
  '"-XX:AbortVMOnExceptionMessage=No space left on device"' \
  -XX:-CreateCoredumpOnCrash "-XX:ErrorFile=$scratch/jvm-crash.log" >"$scratch/jvm.options"
options=-XX:VMOptionsFile=$scratch/jvm.options

# The metrics agent always runs, so enabling monitoring does not restart Kafka. Its version differs between
# images, and a custom image may lack it. It is not in the container's environment, or every tool that
# `docker exec` starts would try to open its port.
printf %s "$0" >"$scratch/agent.json"
for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do
  agent_option=" -javaagent:$agent=9404:$scratch/agent.json"
done

# Kafka is a child, because nothing inside a container can freeze its process 1.
while :; do
  wait_for_room
  require_file_descriptors
  log_level=
  follow_log_level
  "$@" "KAFKA_LOG4J_OPTS=-Dlog4j2.configurationFile=$logging" "KAFKA_OPTS=$options$agent_option" &
  kafka=$!
  stop_before_disk_is_full &
  watcher=$!
  trap end_with_kafka TERM INT
  wait $kafka
  code=$?
  trap 'exit 143' TERM INT
  kill $watcher
  [[ -e $stopping ]] || exit $code
  rm "$stopping"
done
