alertmanager:
  built-from: 01e16f5973ed4d80
  command: --config.file=/etc/alertmanager/alertmanager.yml --storage.path=/alertmanager --cluster.listen-address= --web.external-url=http://localhost:9090/alerts --web.route-prefix=/ --web.listen-address=:6666 --web.listen-address=127.0.0.1:9093
  image: i/monitoring:1
  ports: ''
kafka-1:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:29092,CLIENT://kafka-1:9092,EXTERNAL://localhost:9092
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '200'
  KAFKA_BROKER_RACK: rack-1
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:29092,CLIENT://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: '134217728'
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_MIN_INSYNC_REPLICAS: '2'
  KAFKA_NODE_ID: '1'
  KAFKA_NUM_IO_THREADS: '8'
  KAFKA_NUM_NETWORK_THREADS: '3'
  KAFKA_NUM_PARTITIONS: '1'
  KAFKA_NUM_RECOVERY_THREADS_PER_DATA_DIR: '2'
  KAFKA_NUM_REPLICA_FETCHERS: '8'
  KAFKA_OFFSETS_RETENTION_MINUTES: '52560000'
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_REPLICA_FETCH_RESPONSE_MAX_BYTES: '4194304'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: d9e0dbe420003653
  command: 'bash -c data=$KAFKA_LOG_DIRS

    chmod go= "$data"

    scratch=${NODE_SCRATCH:-/dev/shm}

    waiting=$scratch/waits-for-disk

    use_reserve=$scratch/use-reserve

    use_reserve_again=$data/messaging-use-reserve

    stopping=$scratch/starts-again

    logging=$scratch/log4j2.properties

    held=$data/messaging-held

    clock=$data/messaging-clock

    mib=1048576

    padding=1100000

    [[ $KAFKA_PROCESS_ROLES == controller ]] && share=4 || share=1

    measure() {

    local blocks=0 available=0 block_size=0 inodes=0

    read -r blocks available block_size inodes free_inodes < <(stat -f -c ''%b %a %S %c %d'' "$data")

    free_mib=$((blocks ? available * block_size / mib : 1 << 40))

    free_inodes=$((inodes ? free_inodes : 1 << 40))

    reserve_mib=$((blocks * block_size / mib / 50))

    reserve_mib=$(((reserve_mib < 64 ? 64 : reserve_mib > 512 ? 512 : reserve_mib) / share))

    }

    lacks() {

    shortage=

    ((free_inodes >= $2)) || shortage="$free_inodes inodes are free, and it needs $2"

    ((free_mib >= $1)) || shortage="$free_mib MiB are free, and it needs $1"

    [[ $shortage ]]

    }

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

    echo "Kafka waits for room on the disk of $data: $shortage. Free some, and delete no file of Kafka''s."

    fi

    sleep 1 &

    wait $!

    done

    [[ ! -e $waiting ]] || : >"$waiting"

    }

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

    was_synced() {

    local topic number offset

    while read -r topic number offset; do

    [[ $topic-$number != "${1##*/}" || ! $offset =~ ^[0-9]+$ ]] || ((offset <= $2 || $2 < 0)) || return 0

    done 2>/dev/null <"$data/recovery-point-offset-checkpoint"

    return 1

    }

    is_torn() {

    local LC_ALL=C other hex most=$((16 * mib))

    local header=''02.{8}00[0-7].00.{6}(0000|FFFF).{12}(0000|FFFF).{40}00.{6}([^0].|.[^0])''

    for other in "${1%/*}"/*.log; do

    [[ ! $other > $1 || ! -s $other ]] || return 1

    done

    [[ ! $(tail -c "$2" "$1" | tail -c +$((most + 1)) | tr -d ''\0'' | head -c 1 | basenc --base16) ]] || return 1

    hex=$(tail -c "$2" "$1" | head -c $most | basenc --base16 -w 0)

    ((${#hex} == 2 * ($2 < most ? $2 : most))) && [[ ! ${hex:34} =~ $header ]] || return 1

    if [[ ${hex:32:2} == 02 ]]; then

    ! was_synced "${1%/*}" $((0x${hex:0:16})) || return 1

    (($2 < 61 || $2 > most)) || [[ $(tail -c $(($2 - 21)) "$1" | checksum) != "${hex:34:8}" ]] || return 1

    fi

    (($2 < 61 || 0x0${hex:16:8} + 12 > $2)) || [[ $hex =~ ^0{34}|0{16}$ || $hex =~ $(printf %01024d 0) ]]

    }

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

    rm -f "${segment%.log}.index"

    elif [[ -e $scratch/has-failed && $line =~ partition=([^,]+),.*\ ([0-9]+)$ ]]; then

    printf -v segment %s/%020d.log "$data/${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"

    fi

    echo "ERROR Kafka is stopped before its recovery deletes messages. It has logged: $line"

    : >"$scratch/has-failed"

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

    echo "Kafka waits for ''messaging repair'': it cannot recover $(cut -d '' '' -f 1 "$held") without a loss."

    fi

    sleep 1 &

    wait $!

    done

    }

    has_clock_jumped() {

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

    guard_retention() {

    exec 3<>"$scratch/retention"

    while read -r <&3; do

    if ! has_clock_jumped; then

    let_kafka_go_on

    continue

    fi

    exec 3<&-

    echo "ERROR Retention deletes no messages, because the clock has jumped $jump s ahead. Run ''messaging health''."

    echo "$jump" >"$clock-jump"

    while has_clock_jumped; do sleep 1; done

    rm -f "$clock-jump"

    exec 3<>"$scratch/retention"

    timeout 0.5 cat <&3 >/dev/null

    done

    }

    follow_log_level() {

    local wanted=INFO quiet=WARN name

    [[ ! -f $data/log-level ]] || read -r wanted <"$data/log-level"

    [[ $wanted =~ ^(DEBUG|INFO|WARN|ERROR)$ ]] || wanted=${log_level:-INFO}

    [[ $wanted != "$log_level" ]] || return 0

    log_level=$wanted

    [[ $log_level != ERROR ]] || quiet=ERROR

    {

    printf ''%s\n'' monitorInterval=2 shutdownHook=disable appender.out.type=Console appender.out.name=OUT \

    appender.out.layout.type=PatternLayout ''appender.out.layout.pattern=[%d] %p %m (%c)%n'' \

    rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"

    for name in kafka.request.logger ''kafka.network.RequestChannel$'' state.change.logger; do

    printf ''logger.%s.%s\n'' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"

    done

    pipe_settings recovery ''invalid bytes at the end of segment|Deleting the corrupt segment'' LogSegment LogLoader

    pipe_settings retention ''retentionMs breached: true'' UnifiedLog

    } >"$logging.new" && mv "$logging.new" "$logging"

    }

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

    require_file_descriptors() {

    local segments=("$data"/*/*.log "$data"/*/*.txnindex)

    if ((${#segments[@]} + 256 > $(ulimit -Hn))); then

    echo "ERROR Too many open files: Kafka needs over $((${#segments[@]} + 256)), and may open $(ulimit -Hn)." >&2

    exit 1

    fi

    }

    waits_for_consent() {

    [[ $KAFKA_LISTENERS =~ (CLIENT|HEALTH)://[^:]*:([0-9]+) ]] && : 2>/dev/null <>"/dev/tcp/127.0.0.1/${BASH_REMATCH[2]}"

    }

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

    end_with_kafka() {

    trap '''' TERM INT

    kill $watcher 2>/dev/null

    kill -TERM $kafka

    kill -CONT $kafka

    kill_without_quorum &

    wait $kafka 2>/dev/null

    exit $?

    }

    trap ''exit 143'' TERM INT

    shopt -s nullglob

    printf ''%s\n'' -XX:+UnlockDiagnosticVMOptions -XX:AbortVMOnException=io. \

    ''"-XX:AbortVMOnExceptionMessage=No space left on device"'' \

    -XX:-CreateCoredumpOnCrash "-XX:ErrorFile=$scratch/jvm-crash.log" >"$scratch/jvm.options"

    options=-XX:VMOptionsFile=$scratch/jvm.options

    agent_settings=$0

    [[ ! $0 =~ (.*)@(/.*)@(.*) ]] || agent_settings=${BASH_REMATCH[1]}$(<"${BASH_REMATCH[2]}")${BASH_REMATCH[3]} || exit

    (umask 077 && printf %s "$agent_settings" >"$scratch/agent.json")

    for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do

    agent_option=" -javaagent:$agent=9404:$scratch/agent.json"

    done

    if [[ $KAFKA_AUTHORIZER_CLASS_NAME ]]; then

    read -r password _ < <(sha256sum "$KAFKA_SSL_KEYSTORE_LOCATION") || exit

    (umask 077 && echo "operator $password" >"$scratch/jmx.password")

    echo "operator readwrite" >"$scratch/jmx.access"

    fi

    rm -f "$held"

    [[ ! -e $use_reserve_again ]] || { : >"$use_reserve" && rm "$use_reserve_again"; }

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

    trap ''exit 143'' TERM INT

    kill $watcher $guards 2>/dev/null

    if [[ ! -e $stopping ]]; then

    [[ ! -e $use_reserve ]] || : >"$use_reserve_again"

    exit $code

    fi

    rm "$stopping"

    done {"lowercaseOutputName":true,"includeObjectNames":["kafka.controller:type=KafkaController,name=*","kafka.controller:type=ControllerStats,name=*","kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs","kafka.log:type=LogManager,name=OfflineLogDirectoryCount","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer","kafka.network:type=RequestChannel,name=RequestQueueSize","kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent","kafka.server:type=BrokerTopicMetrics,name=*","kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*","kafka.server:type=Produce,*","kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent","kafka.server:type=ReplicaManager,name=*","kafka.server:type=broker-metadata-metrics","kafka.server:type=raft-metrics"],"rules":[{"pattern":"^kafka.server<type=BrokerTopicMetrics, name=BytesInPerSec, topic=(.+)><>Count:","name":"kafka_server_topic_bytes_in_total","type":"COUNTER","labels":{"topic":"$1"}},{"pattern":"^kafka.server<type=Produce(?:,
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}]} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000 -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 KAFKA_JMX_PORT=9101 KAFKA_JMX_HOSTNAME=localhost EXTRA_ARGS=-name
    kafkaServer'
  image: i/kafka:1
  ports: 9092:19092, 9101:9101
kafka-2:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:29092,CLIENT://kafka-2:9092,EXTERNAL://localhost:9093
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '200'
  KAFKA_BROKER_RACK: rack-2
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:29092,CLIENT://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: '134217728'
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_MIN_INSYNC_REPLICAS: '2'
  KAFKA_NODE_ID: '2'
  KAFKA_NUM_IO_THREADS: '8'
  KAFKA_NUM_NETWORK_THREADS: '3'
  KAFKA_NUM_PARTITIONS: '1'
  KAFKA_NUM_RECOVERY_THREADS_PER_DATA_DIR: '2'
  KAFKA_NUM_REPLICA_FETCHERS: '8'
  KAFKA_OFFSETS_RETENTION_MINUTES: '52560000'
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_REPLICA_FETCH_RESPONSE_MAX_BYTES: '4194304'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: 3e0a6bc16dfc344c
  command: 'bash -c data=$KAFKA_LOG_DIRS

    chmod go= "$data"

    scratch=${NODE_SCRATCH:-/dev/shm}

    waiting=$scratch/waits-for-disk

    use_reserve=$scratch/use-reserve

    use_reserve_again=$data/messaging-use-reserve

    stopping=$scratch/starts-again

    logging=$scratch/log4j2.properties

    held=$data/messaging-held

    clock=$data/messaging-clock

    mib=1048576

    padding=1100000

    [[ $KAFKA_PROCESS_ROLES == controller ]] && share=4 || share=1

    measure() {

    local blocks=0 available=0 block_size=0 inodes=0

    read -r blocks available block_size inodes free_inodes < <(stat -f -c ''%b %a %S %c %d'' "$data")

    free_mib=$((blocks ? available * block_size / mib : 1 << 40))

    free_inodes=$((inodes ? free_inodes : 1 << 40))

    reserve_mib=$((blocks * block_size / mib / 50))

    reserve_mib=$(((reserve_mib < 64 ? 64 : reserve_mib > 512 ? 512 : reserve_mib) / share))

    }

    lacks() {

    shortage=

    ((free_inodes >= $2)) || shortage="$free_inodes inodes are free, and it needs $2"

    ((free_mib >= $1)) || shortage="$free_mib MiB are free, and it needs $1"

    [[ $shortage ]]

    }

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

    echo "Kafka waits for room on the disk of $data: $shortage. Free some, and delete no file of Kafka''s."

    fi

    sleep 1 &

    wait $!

    done

    [[ ! -e $waiting ]] || : >"$waiting"

    }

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

    was_synced() {

    local topic number offset

    while read -r topic number offset; do

    [[ $topic-$number != "${1##*/}" || ! $offset =~ ^[0-9]+$ ]] || ((offset <= $2 || $2 < 0)) || return 0

    done 2>/dev/null <"$data/recovery-point-offset-checkpoint"

    return 1

    }

    is_torn() {

    local LC_ALL=C other hex most=$((16 * mib))

    local header=''02.{8}00[0-7].00.{6}(0000|FFFF).{12}(0000|FFFF).{40}00.{6}([^0].|.[^0])''

    for other in "${1%/*}"/*.log; do

    [[ ! $other > $1 || ! -s $other ]] || return 1

    done

    [[ ! $(tail -c "$2" "$1" | tail -c +$((most + 1)) | tr -d ''\0'' | head -c 1 | basenc --base16) ]] || return 1

    hex=$(tail -c "$2" "$1" | head -c $most | basenc --base16 -w 0)

    ((${#hex} == 2 * ($2 < most ? $2 : most))) && [[ ! ${hex:34} =~ $header ]] || return 1

    if [[ ${hex:32:2} == 02 ]]; then

    ! was_synced "${1%/*}" $((0x${hex:0:16})) || return 1

    (($2 < 61 || $2 > most)) || [[ $(tail -c $(($2 - 21)) "$1" | checksum) != "${hex:34:8}" ]] || return 1

    fi

    (($2 < 61 || 0x0${hex:16:8} + 12 > $2)) || [[ $hex =~ ^0{34}|0{16}$ || $hex =~ $(printf %01024d 0) ]]

    }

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

    rm -f "${segment%.log}.index"

    elif [[ -e $scratch/has-failed && $line =~ partition=([^,]+),.*\ ([0-9]+)$ ]]; then

    printf -v segment %s/%020d.log "$data/${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"

    fi

    echo "ERROR Kafka is stopped before its recovery deletes messages. It has logged: $line"

    : >"$scratch/has-failed"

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

    echo "Kafka waits for ''messaging repair'': it cannot recover $(cut -d '' '' -f 1 "$held") without a loss."

    fi

    sleep 1 &

    wait $!

    done

    }

    has_clock_jumped() {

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

    guard_retention() {

    exec 3<>"$scratch/retention"

    while read -r <&3; do

    if ! has_clock_jumped; then

    let_kafka_go_on

    continue

    fi

    exec 3<&-

    echo "ERROR Retention deletes no messages, because the clock has jumped $jump s ahead. Run ''messaging health''."

    echo "$jump" >"$clock-jump"

    while has_clock_jumped; do sleep 1; done

    rm -f "$clock-jump"

    exec 3<>"$scratch/retention"

    timeout 0.5 cat <&3 >/dev/null

    done

    }

    follow_log_level() {

    local wanted=INFO quiet=WARN name

    [[ ! -f $data/log-level ]] || read -r wanted <"$data/log-level"

    [[ $wanted =~ ^(DEBUG|INFO|WARN|ERROR)$ ]] || wanted=${log_level:-INFO}

    [[ $wanted != "$log_level" ]] || return 0

    log_level=$wanted

    [[ $log_level != ERROR ]] || quiet=ERROR

    {

    printf ''%s\n'' monitorInterval=2 shutdownHook=disable appender.out.type=Console appender.out.name=OUT \

    appender.out.layout.type=PatternLayout ''appender.out.layout.pattern=[%d] %p %m (%c)%n'' \

    rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"

    for name in kafka.request.logger ''kafka.network.RequestChannel$'' state.change.logger; do

    printf ''logger.%s.%s\n'' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"

    done

    pipe_settings recovery ''invalid bytes at the end of segment|Deleting the corrupt segment'' LogSegment LogLoader

    pipe_settings retention ''retentionMs breached: true'' UnifiedLog

    } >"$logging.new" && mv "$logging.new" "$logging"

    }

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

    require_file_descriptors() {

    local segments=("$data"/*/*.log "$data"/*/*.txnindex)

    if ((${#segments[@]} + 256 > $(ulimit -Hn))); then

    echo "ERROR Too many open files: Kafka needs over $((${#segments[@]} + 256)), and may open $(ulimit -Hn)." >&2

    exit 1

    fi

    }

    waits_for_consent() {

    [[ $KAFKA_LISTENERS =~ (CLIENT|HEALTH)://[^:]*:([0-9]+) ]] && : 2>/dev/null <>"/dev/tcp/127.0.0.1/${BASH_REMATCH[2]}"

    }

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

    end_with_kafka() {

    trap '''' TERM INT

    kill $watcher 2>/dev/null

    kill -TERM $kafka

    kill -CONT $kafka

    kill_without_quorum &

    wait $kafka 2>/dev/null

    exit $?

    }

    trap ''exit 143'' TERM INT

    shopt -s nullglob

    printf ''%s\n'' -XX:+UnlockDiagnosticVMOptions -XX:AbortVMOnException=io. \

    ''"-XX:AbortVMOnExceptionMessage=No space left on device"'' \

    -XX:-CreateCoredumpOnCrash "-XX:ErrorFile=$scratch/jvm-crash.log" >"$scratch/jvm.options"

    options=-XX:VMOptionsFile=$scratch/jvm.options

    agent_settings=$0

    [[ ! $0 =~ (.*)@(/.*)@(.*) ]] || agent_settings=${BASH_REMATCH[1]}$(<"${BASH_REMATCH[2]}")${BASH_REMATCH[3]} || exit

    (umask 077 && printf %s "$agent_settings" >"$scratch/agent.json")

    for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do

    agent_option=" -javaagent:$agent=9404:$scratch/agent.json"

    done

    if [[ $KAFKA_AUTHORIZER_CLASS_NAME ]]; then

    read -r password _ < <(sha256sum "$KAFKA_SSL_KEYSTORE_LOCATION") || exit

    (umask 077 && echo "operator $password" >"$scratch/jmx.password")

    echo "operator readwrite" >"$scratch/jmx.access"

    fi

    rm -f "$held"

    [[ ! -e $use_reserve_again ]] || { : >"$use_reserve" && rm "$use_reserve_again"; }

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

    trap ''exit 143'' TERM INT

    kill $watcher $guards 2>/dev/null

    if [[ ! -e $stopping ]]; then

    [[ ! -e $use_reserve ]] || : >"$use_reserve_again"

    exit $code

    fi

    rm "$stopping"

    done {"lowercaseOutputName":true,"includeObjectNames":["kafka.controller:type=KafkaController,name=*","kafka.controller:type=ControllerStats,name=*","kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs","kafka.log:type=LogManager,name=OfflineLogDirectoryCount","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer","kafka.network:type=RequestChannel,name=RequestQueueSize","kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent","kafka.server:type=BrokerTopicMetrics,name=*","kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*","kafka.server:type=Produce,*","kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent","kafka.server:type=ReplicaManager,name=*","kafka.server:type=broker-metadata-metrics","kafka.server:type=raft-metrics"],"rules":[{"pattern":"^kafka.server<type=BrokerTopicMetrics, name=BytesInPerSec, topic=(.+)><>Count:","name":"kafka_server_topic_bytes_in_total","type":"COUNTER","labels":{"topic":"$1"}},{"pattern":"^kafka.server<type=Produce(?:,
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}]} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000 -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 KAFKA_JMX_PORT=9102 KAFKA_JMX_HOSTNAME=localhost EXTRA_ARGS=-name
    kafkaServer'
  image: i/kafka:1
  ports: 9093:19092, 9102:9102
kafka-3:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:29092,CLIENT://kafka-3:9092,EXTERNAL://localhost:9094
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '200'
  KAFKA_BROKER_RACK: rack-3
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:29092,CLIENT://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: '134217728'
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_MIN_INSYNC_REPLICAS: '2'
  KAFKA_NODE_ID: '3'
  KAFKA_NUM_IO_THREADS: '8'
  KAFKA_NUM_NETWORK_THREADS: '3'
  KAFKA_NUM_PARTITIONS: '1'
  KAFKA_NUM_RECOVERY_THREADS_PER_DATA_DIR: '2'
  KAFKA_NUM_REPLICA_FETCHERS: '8'
  KAFKA_OFFSETS_RETENTION_MINUTES: '52560000'
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_REPLICA_FETCH_RESPONSE_MAX_BYTES: '4194304'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: 2cdffcb549c4263c
  command: 'bash -c data=$KAFKA_LOG_DIRS

    chmod go= "$data"

    scratch=${NODE_SCRATCH:-/dev/shm}

    waiting=$scratch/waits-for-disk

    use_reserve=$scratch/use-reserve

    use_reserve_again=$data/messaging-use-reserve

    stopping=$scratch/starts-again

    logging=$scratch/log4j2.properties

    held=$data/messaging-held

    clock=$data/messaging-clock

    mib=1048576

    padding=1100000

    [[ $KAFKA_PROCESS_ROLES == controller ]] && share=4 || share=1

    measure() {

    local blocks=0 available=0 block_size=0 inodes=0

    read -r blocks available block_size inodes free_inodes < <(stat -f -c ''%b %a %S %c %d'' "$data")

    free_mib=$((blocks ? available * block_size / mib : 1 << 40))

    free_inodes=$((inodes ? free_inodes : 1 << 40))

    reserve_mib=$((blocks * block_size / mib / 50))

    reserve_mib=$(((reserve_mib < 64 ? 64 : reserve_mib > 512 ? 512 : reserve_mib) / share))

    }

    lacks() {

    shortage=

    ((free_inodes >= $2)) || shortage="$free_inodes inodes are free, and it needs $2"

    ((free_mib >= $1)) || shortage="$free_mib MiB are free, and it needs $1"

    [[ $shortage ]]

    }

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

    echo "Kafka waits for room on the disk of $data: $shortage. Free some, and delete no file of Kafka''s."

    fi

    sleep 1 &

    wait $!

    done

    [[ ! -e $waiting ]] || : >"$waiting"

    }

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

    was_synced() {

    local topic number offset

    while read -r topic number offset; do

    [[ $topic-$number != "${1##*/}" || ! $offset =~ ^[0-9]+$ ]] || ((offset <= $2 || $2 < 0)) || return 0

    done 2>/dev/null <"$data/recovery-point-offset-checkpoint"

    return 1

    }

    is_torn() {

    local LC_ALL=C other hex most=$((16 * mib))

    local header=''02.{8}00[0-7].00.{6}(0000|FFFF).{12}(0000|FFFF).{40}00.{6}([^0].|.[^0])''

    for other in "${1%/*}"/*.log; do

    [[ ! $other > $1 || ! -s $other ]] || return 1

    done

    [[ ! $(tail -c "$2" "$1" | tail -c +$((most + 1)) | tr -d ''\0'' | head -c 1 | basenc --base16) ]] || return 1

    hex=$(tail -c "$2" "$1" | head -c $most | basenc --base16 -w 0)

    ((${#hex} == 2 * ($2 < most ? $2 : most))) && [[ ! ${hex:34} =~ $header ]] || return 1

    if [[ ${hex:32:2} == 02 ]]; then

    ! was_synced "${1%/*}" $((0x${hex:0:16})) || return 1

    (($2 < 61 || $2 > most)) || [[ $(tail -c $(($2 - 21)) "$1" | checksum) != "${hex:34:8}" ]] || return 1

    fi

    (($2 < 61 || 0x0${hex:16:8} + 12 > $2)) || [[ $hex =~ ^0{34}|0{16}$ || $hex =~ $(printf %01024d 0) ]]

    }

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

    rm -f "${segment%.log}.index"

    elif [[ -e $scratch/has-failed && $line =~ partition=([^,]+),.*\ ([0-9]+)$ ]]; then

    printf -v segment %s/%020d.log "$data/${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}"

    fi

    echo "ERROR Kafka is stopped before its recovery deletes messages. It has logged: $line"

    : >"$scratch/has-failed"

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

    echo "Kafka waits for ''messaging repair'': it cannot recover $(cut -d '' '' -f 1 "$held") without a loss."

    fi

    sleep 1 &

    wait $!

    done

    }

    has_clock_jumped() {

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

    guard_retention() {

    exec 3<>"$scratch/retention"

    while read -r <&3; do

    if ! has_clock_jumped; then

    let_kafka_go_on

    continue

    fi

    exec 3<&-

    echo "ERROR Retention deletes no messages, because the clock has jumped $jump s ahead. Run ''messaging health''."

    echo "$jump" >"$clock-jump"

    while has_clock_jumped; do sleep 1; done

    rm -f "$clock-jump"

    exec 3<>"$scratch/retention"

    timeout 0.5 cat <&3 >/dev/null

    done

    }

    follow_log_level() {

    local wanted=INFO quiet=WARN name

    [[ ! -f $data/log-level ]] || read -r wanted <"$data/log-level"

    [[ $wanted =~ ^(DEBUG|INFO|WARN|ERROR)$ ]] || wanted=${log_level:-INFO}

    [[ $wanted != "$log_level" ]] || return 0

    log_level=$wanted

    [[ $log_level != ERROR ]] || quiet=ERROR

    {

    printf ''%s\n'' monitorInterval=2 shutdownHook=disable appender.out.type=Console appender.out.name=OUT \

    appender.out.layout.type=PatternLayout ''appender.out.layout.pattern=[%d] %p %m (%c)%n'' \

    rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"

    for name in kafka.request.logger ''kafka.network.RequestChannel$'' state.change.logger; do

    printf ''logger.%s.%s\n'' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"

    done

    pipe_settings recovery ''invalid bytes at the end of segment|Deleting the corrupt segment'' LogSegment LogLoader

    pipe_settings retention ''retentionMs breached: true'' UnifiedLog

    } >"$logging.new" && mv "$logging.new" "$logging"

    }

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

    require_file_descriptors() {

    local segments=("$data"/*/*.log "$data"/*/*.txnindex)

    if ((${#segments[@]} + 256 > $(ulimit -Hn))); then

    echo "ERROR Too many open files: Kafka needs over $((${#segments[@]} + 256)), and may open $(ulimit -Hn)." >&2

    exit 1

    fi

    }

    waits_for_consent() {

    [[ $KAFKA_LISTENERS =~ (CLIENT|HEALTH)://[^:]*:([0-9]+) ]] && : 2>/dev/null <>"/dev/tcp/127.0.0.1/${BASH_REMATCH[2]}"

    }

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

    end_with_kafka() {

    trap '''' TERM INT

    kill $watcher 2>/dev/null

    kill -TERM $kafka

    kill -CONT $kafka

    kill_without_quorum &

    wait $kafka 2>/dev/null

    exit $?

    }

    trap ''exit 143'' TERM INT

    shopt -s nullglob

    printf ''%s\n'' -XX:+UnlockDiagnosticVMOptions -XX:AbortVMOnException=io. \

    ''"-XX:AbortVMOnExceptionMessage=No space left on device"'' \

    -XX:-CreateCoredumpOnCrash "-XX:ErrorFile=$scratch/jvm-crash.log" >"$scratch/jvm.options"

    options=-XX:VMOptionsFile=$scratch/jvm.options

    agent_settings=$0

    [[ ! $0 =~ (.*)@(/.*)@(.*) ]] || agent_settings=${BASH_REMATCH[1]}$(<"${BASH_REMATCH[2]}")${BASH_REMATCH[3]} || exit

    (umask 077 && printf %s "$agent_settings" >"$scratch/agent.json")

    for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do

    agent_option=" -javaagent:$agent=9404:$scratch/agent.json"

    done

    if [[ $KAFKA_AUTHORIZER_CLASS_NAME ]]; then

    read -r password _ < <(sha256sum "$KAFKA_SSL_KEYSTORE_LOCATION") || exit

    (umask 077 && echo "operator $password" >"$scratch/jmx.password")

    echo "operator readwrite" >"$scratch/jmx.access"

    fi

    rm -f "$held"

    [[ ! -e $use_reserve_again ]] || { : >"$use_reserve" && rm "$use_reserve_again"; }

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

    trap ''exit 143'' TERM INT

    kill $watcher $guards 2>/dev/null

    if [[ ! -e $stopping ]]; then

    [[ ! -e $use_reserve ]] || : >"$use_reserve_again"

    exit $code

    fi

    rm "$stopping"

    done {"lowercaseOutputName":true,"includeObjectNames":["kafka.controller:type=KafkaController,name=*","kafka.controller:type=ControllerStats,name=*","kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs","kafka.log:type=LogManager,name=OfflineLogDirectoryCount","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer","kafka.network:type=RequestChannel,name=RequestQueueSize","kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent","kafka.server:type=BrokerTopicMetrics,name=*","kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*","kafka.server:type=Produce,*","kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent","kafka.server:type=ReplicaManager,name=*","kafka.server:type=broker-metadata-metrics","kafka.server:type=raft-metrics"],"rules":[{"pattern":"^kafka.server<type=BrokerTopicMetrics, name=BytesInPerSec, topic=(.+)><>Count:","name":"kafka_server_topic_bytes_in_total","type":"COUNTER","labels":{"topic":"$1"}},{"pattern":"^kafka.server<type=Produce(?:,
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}]} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000 -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 KAFKA_JMX_PORT=9103 KAFKA_JMX_HOSTNAME=localhost EXTRA_ARGS=-name
    kafkaServer'
  image: i/kafka:1
  ports: 9094:19092, 9103:9103
kafka-canary:
  MESSAGING_SETTINGS_FILE: /etc/messaging/settings.json
  built-from: 29af210d9d1a948a
  command: python3 -m messaging.services.canary
  image: i/services:1
  ports: ''
kafka-disk-guard:
  MESSAGING_SETTINGS_FILE: /etc/messaging/settings.json
  built-from: 9077ead36aedcbc0
  command: python3 -m messaging.services.disk_guard
  image: i/services:1
  ports: ''
kafka-lb:
  built-from: c88041ee00036255
  command: bash -c trap 'exit 0' TERM USR1; until [ -s /etc/kafka-lb/haproxy.cfg ]; do sleep 0.2 & wait $!; done; exec haproxy -W -db -f /etc/kafka-lb/haproxy.cfg
  image: i/haproxy:1
  ports: 9095:19095, 8081:8081, 8404:8404
kafka-ui:
  KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: kafka-1:9092,kafka-2:9092,kafka-3:9092
  KAFKA_CLUSTERS_0_MANUAL: http://localhost:9090/user
  KAFKA_CLUSTERS_0_NAME: iot-platform-prod
  KAFKA_CLUSTERS_0_OWNERS: /etc/stream-owners.json
  KAFKA_CLUSTERS_0_PROMETHEUS: http://prometheus-proxy:9090
  KAFKA_CLUSTERS_0_SCHEMAREGISTRY: http://kafka-lb:8081
  KAFKA_CLUSTERS_0_STACK: dev
  built-from: 383a64388e3a8b5d
  command: ''
  image: i/ui:1
  ports: 8080:8080
node-exporter:
  built-from: e5f3289e13a13892
  command: --collector.textfile.directory=/etc
  image: i/monitoring:1
  ports: ''
prometheus:
  built-from: 7a0555bb67511d10
  command: --config.file=/etc/prometheus/prometheus.yml --storage.tsdb.path=/prometheus --storage.tsdb.retention.time=1296000s --storage.tsdb.retention.size=2048MB --web.external-url=http://localhost:9090 --web.user-assets=/etc/prometheus/manual --web.listen-address=:6666
  image: i/monitoring:1
  ports: ''
prometheus-proxy:
  built-from: d3767ff48de5ab39
  command: ''
  image: i/haproxy:1
  ports: 9090:9090
schema-registry-1:
  MESSAGING_HOST_NAMES: ^(\[.*\]|[0-9.]+|[^.]+|.*\.localhost|host\.docker\.internal)(:[0-9]+)?$
  SCHEMA_REGISTRY_HEAP_OPTS: -Xms256m -Xmx256m
  SCHEMA_REGISTRY_HOST_NAME: schema-registry-1
  SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://kafka-1:9092,PLAINTEXT://kafka-2:9092,PLAINTEXT://kafka-3:9092
  SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS: '300000'
  SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR: '3'
  SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: backward
  built-from: 636e1b6f2f71651c
  command: ''
  image: i/registry:1
  ports: ''
schema-registry-2:
  MESSAGING_HOST_NAMES: ^(\[.*\]|[0-9.]+|[^.]+|.*\.localhost|host\.docker\.internal)(:[0-9]+)?$
  SCHEMA_REGISTRY_HEAP_OPTS: -Xms256m -Xmx256m
  SCHEMA_REGISTRY_HOST_NAME: schema-registry-2
  SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://kafka-1:9092,PLAINTEXT://kafka-2:9092,PLAINTEXT://kafka-3:9092
  SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS: '300000'
  SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR: '3'
  SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: backward
  built-from: 192d2da97ede435a
  command: ''
  image: i/registry:1
  ports: ''
