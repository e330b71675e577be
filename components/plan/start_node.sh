# shellcheck shell=bash
# Runs a Kafka node, and keeps it from deleting messages on a full disk, in a damaged log or by a wrong clock.
#
# When Kafka recovers a log, it cuts the log at the first damaged batch. Up to 4.4.0, it also takes any IOException
# for a corrupt segment, and empties that segment (LogLoader.recoverLog). Recovery writes indexes and a producer
# snapshot, so a full disk erases intact messages. The metadata log is recovered at every start, the other logs
# after a crash.
#
# $0 has the metrics agent's settings, and "$@" is the image's start command. The script is part of the
# container's command, without its comment lines: any other change restarts every node. It uses only bash and
# coreutils, which every image has. `health` reads the files `waits-for-disk`, `messaging-held` and
# `messaging-clock-jump`, and the manual names `use-reserve`, `messaging-clock` and `jmx.password`.

data=$KAFKA_LOG_DIRS
# Docker gives a new volume the mode of the image's folder, which all users of the host can read in a dataFolder.
chmod go= "$data"
# In memory in every image, and empty after each restart.
scratch=${NODE_SCRATCH:-/dev/shm}
waiting=$scratch/waits-for-disk
use_reserve=$scratch/use-reserve
use_reserve_again=$data/messaging-use-reserve
stopping=$scratch/starts-again
logging=$scratch/log4j2.properties
held=$data/messaging-held
clock=$data/messaging-clock
mib=1048576
# More than a pipe holds, also with pages of 64 KiB.
padding=1100000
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

# Kafka logs a line right before it cuts a log, and before retention deletes a segment. This prints the settings
# of a Log4j appender that writes the lines which match $2 into the pipe $1, each followed by the padding. So
# Kafka's thread goes on only when this script has read the padding, and gets an exception if the pipe is closed.
# The other arguments are the classes that log these lines.
pipe_settings() {
  local class
  printf "appender.$1.%s\n" type=File "name=$1" "fileName=$scratch/$1" ignoreExceptions=false \
    layout.type=PatternLayout "layout.pattern=%m%n%${padding}n" layout.alwaysWriteExceptions=false \
    filter.lines.type=RegexFilter "filter.lines.regex=.*($2).*" filter.lines.onMismatch=DENY
  for class in "${@:3}"; do
    printf "logger.$class.%s\n" "name=org.apache.kafka.storage.internals.log.$class" level=DEBUG additivity=false \
      "appenderRef.pipe.ref=$1" appenderRef.out.ref=OUT "appenderRef.out.level=$log_level"
  done
}

let_kafka_go_on() {
  head -c $padding <&3 >/dev/null
}

# Prints the CRC-32C of its input, which is the checksum of a batch.
checksum() {
  local table=() bytes byte crc
  for byte in {0..255}; do
    crc=$byte
    for _ in {1..8}; do crc=$((crc >> 1 ^ (crc & 1) * 0x82F63B78)); done
    table[byte]=$crc
  done
  crc=0xFFFFFFFF
  while read -r -a bytes; do
    for byte in "${bytes[@]}"; do crc=$((crc >> 8 ^ table[(crc ^ byte) & 255])); done
  done < <(od -An -v -tu1 -w4096)
  printf %08X $((crc ^ 0xFFFFFFFF))
}

# Succeeds if Kafka has noted that the partition in the folder $1 was on disk beyond the offset $2.
was_synced() {
  local topic number offset
  while read -r topic number offset; do
    [[ $topic-$number != "${1##*/}" || ! $offset =~ ^[0-9]+$ ]] || ((offset <= $2 || $2 < 0)) || return 0
  done 2>/dev/null <"$data/recovery-point-offset-checkpoint"
  return 1
}

# Succeeds if the last $2 bytes of the segment $1 are an unfinished write. It looks at 16 MiB of them, behind
# which only zeros may come.
is_torn() {
  local LC_ALL=C other hex most=$((16 * mib))
  # From its magic byte to the first byte of its records.
  local header='02.{8}00[0-7].00.{6}(0000|FFFF).{12}(0000|FFFF).{40}00.{6}([^0].|.[^0])'
  # No batch follows the first one.
  for other in "${1%/*}"/*.log; do
    [[ ! $other > $1 || ! -s $other ]] || return 1
  done
  [[ ! $(tail -c "$2" "$1" | tail -c +$((most + 1)) | tr -d '\0' | head -c 1 | basenc --base16) ]] || return 1
  hex=$(tail -c "$2" "$1" | head -c $most | basenc --base16 -w 0)
  ((${#hex} == 2 * ($2 < most ? $2 : most))) && [[ ! ${hex:34} =~ $header ]] || return 1
  # That one was not on disk before, and is not whole but for its length.
  if [[ ${hex:32:2} == 02 ]]; then
    ! was_synced "${1%/*}" $((0x${hex:0:16})) || return 1
    (($2 < 61 || $2 > most)) || [[ $(tail -c $(($2 - 21)) "$1" | checksum) != "${hex:34:8}" ]] || return 1
  fi
  # It is incomplete, or has zeros in place of its header, a sector or its end.
  (($2 < 61 || 0x0${hex:16:8} + 12 > $2)) || [[ $hex =~ ^0{34}|0{16}$ || $hex =~ $(printf %01024d 0) ]]
}

# Lets Kafka cut an unfinished write. Before any other cut, it kills Kafka, and writes the segment and the number
# of bytes into the file `messaging-held`. After an error, that number is 0, and Kafka first gets a second try.
# shellcheck disable=SC2128,SC2178 # another function has a local array `bytes`
guard_recovery() {
  local line segment bytes=0
  exec 3<>"$scratch/recovery"
  while read -r line <&3; do
    if [[ $line =~ ^Truncated\ ([0-9]+)\ .*\ segment\ (.+)\ during ]]; then
      bytes=${BASH_REMATCH[1]} segment=${BASH_REMATCH[2]}
      if is_torn "$segment" "$bytes"; then
        bytes=0 segment=
        let_kafka_go_on
        continue
      fi
      # Its indexes are half made. Without this one, Kafka makes them again, also for an old segment.
      rm -f "${segment%.log}.index"
    elif [[ -e $scratch/has-failed && $line =~ partition=([^,]+),.*\ ([0-9]+)$ ]]; then
      printf -v segment %s/%020d.log "$data/${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"
    fi
    echo "ERROR Kafka is stopped before its recovery deletes messages. It has logged: $line"
    : >"$scratch/has-failed"
    # If the disk does not take the file, the container ends, and Docker starts it again.
    { [[ ! $segment ]] || echo "${segment#"$data/"} $bytes" >"$held"; } && : >"$stopping"
    break
  done
  kill -KILL $kafka
}

wait_for_repair() {
  local said_at=-60
  while [[ -e $held ]]; do
    if ((SECONDS - said_at >= 60)); then
      said_at=$SECONDS
      echo "Kafka waits for 'messaging repair': it cannot recover $(cut -d ' ' -f 1 "$held") without a loss."
    fi
    sleep 1 &
    wait $!
  done
}

# Succeeds if the clock has gained over 5 minutes on the uptime, and says how many seconds in $jump. The file
# `messaging-clock` has the time of this boot, as first seen. A folder that is not formatted yet must stay empty.
has_clock_jumped() {
  # shellcheck disable=SC1007 # empty on purpose
  local boot uptime booted_at noted_boot= noted_at=
  read -r boot </proc/sys/kernel/random/boot_id
  read -r uptime _ </proc/uptime
  booted_at=$((EPOCHSECONDS - ${uptime%.*}))
  [[ ! -f $clock ]] || read -r noted_boot noted_at <"$clock"
  if [[ $noted_boot != "$boot" || ! $noted_at =~ ^[1-9][0-9]*$ ]]; then
    noted_at=$booted_at
    [[ ! -e $data/meta.properties ]] || echo "$boot $booted_at" >"$clock"
  fi
  jump=$((booted_at - noted_at))
  ((jump > 300))
}

# Lets retention delete a segment for its age, unless the clock has jumped ahead. Kafka serves on either way.
guard_retention() {
  exec 3<>"$scratch/retention"
  while read -r <&3; do
    if ! has_clock_jumped; then
      let_kafka_go_on
      continue
    fi
    exec 3<&-
    echo "ERROR Retention deletes no messages, because the clock has jumped $jump s ahead. Run 'messaging health'."
    echo "$jump" >"$clock-jump"
    while has_clock_jumped; do sleep 1; done
    rm -f "$clock-jump"
    exec 3<>"$scratch/retention"
    # The rest of the line that was refused.
    timeout 0.5 cat <&3 >/dev/null
  done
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
    # Log4j's shutdown hook would remove the pipes from a Kafka that still runs.
    printf '%s\n' monitorInterval=2 shutdownHook=disable appender.out.type=Console appender.out.name=OUT \
      appender.out.layout.type=PatternLayout 'appender.out.layout.pattern=[%d] %p %m (%c)%n' \
      rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"
    for name in kafka.request.logger 'kafka.network.RequestChannel$' state.change.logger; do
      printf 'logger.%s.%s\n' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"
    done
    pipe_settings recovery 'invalid bytes at the end of segment|Deleting the corrupt segment' LogSegment LogLoader
    pipe_settings retention 'retentionMs breached: true' UnifiedLog
  } >"$logging.new" && mv "$logging.new" "$logging"
}

# Also notes the time of this boot. A node that uses its reserve gets it back once the disk has twice that room.
wait_until_reserve_is_reached() {
  while sleep 0.5; do
    follow_log_level
    has_clock_jumped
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
# shellcheck disable=SC1007,SC2086 # empty on purpose; a process id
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
# shellcheck disable=SC2086 # process ids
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
agent_settings=$0
[[ ! $0 =~ (.*)@(/.*)@(.*) ]] || agent_settings=${BASH_REMATCH[1]}$(<"${BASH_REMATCH[2]}")${BASH_REMATCH[3]} || exit
(umask 077 && printf %s "$agent_settings" >"$scratch/agent.json")
for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do
  agent_option=" -javaagent:$agent=9404:$scratch/agent.json"
done

# With logins, JMX has a password. It follows from the node's key, so it stays the same after a restart.
if [[ $KAFKA_AUTHORIZER_CLASS_NAME ]]; then
  read -r password _ < <(sha256sum "$KAFKA_SSL_KEYSTORE_LOCATION") || exit
  (umask 077 && echo "operator $password" >"$scratch/jmx.password")
  echo "operator readwrite" >"$scratch/jmx.access"
fi

# A new start looks at the log again, which somebody may have mended.
rm -f "$held"
[[ ! -e $use_reserve_again ]] || { : >"$use_reserve" && rm "$use_reserve_again"; }

# Kafka is a child, because nothing inside a container can freeze its process 1.
while :; do
  wait_for_repair
  wait_for_room
  require_file_descriptors
  log_level=
  follow_log_level
  rm -f "$scratch"/{recovery,retention} "$clock-jump"
  mkfifo -m 600 "$scratch"/{recovery,retention} || exit
  "$@" "KAFKA_LOG4J_OPTS=-Dlog4j2.configurationFile=$logging" "KAFKA_OPTS=$options$agent_option" &
  kafka=$!
  trap end_with_kafka TERM INT
  stop_before_disk_is_full &
  watcher=$!
  guard_recovery &
  guards=$!
  guard_retention &
  guards+=" $!"
  wait $kafka 2>/dev/null
  code=$?
  trap 'exit 143' TERM INT
  # shellcheck disable=SC2086 # one word for each process id
  kill $watcher $guards 2>/dev/null
  if [[ ! -e $stopping ]]; then
    # Docker starts the container again, with an empty scratch folder.
    [[ ! -e $use_reserve ]] || : >"$use_reserve_again"
    exit $code
  fi
  rm "$stopping"
done
