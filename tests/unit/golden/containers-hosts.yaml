alertmanager:
  built-from: 22492165249d98a9
  command: --config.file=/etc/alertmanager/alertmanager.yml --storage.path=/alertmanager --cluster.listen-address= --web.external-url=https://10.0.0.1:9190/alerts --web.route-prefix=/ --web.config.file=/etc/kafka/secrets/services-web.yaml
  image: i/monitoring:1
  ports: ''
kafka-1:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: MEMBERS://kafka-1:29392,PEERS://10.0.0.1:29192,APPS://10.0.0.1:9192,OUTSIDE://10.0.0.1:9192,OPERATOR://10.0.0.1:9392
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '500'
  KAFKA_BROKER_RACK: a
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONNECTIONS_MAX_REAUTH_MS: '300000'
  KAFKA_CONTROLLER_LISTENER_NAMES: MEMBERS
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:29392,2@kafka-2:29393,3@kafka-3:29394
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: PEERS
  KAFKA_LISTENERS: MEMBERS://0.0.0.0:29392,PEERS://0.0.0.0:29192,APPS://0.0.0.0:9192,OUTSIDE://0.0.0.0:19192,OPERATOR://0.0.0.0:19392,HEALTH://127.0.0.1:9099
  KAFKA_LISTENER_NAME_APPS_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_APPS_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_APPS_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_MEMBERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OPERATOR_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OUTSIDE_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_PEERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: MEMBERS:SSL,PEERS:SSL,APPS:SASL_SSL,OUTSIDE:SASL_SSL,OPERATOR:SSL,HEALTH:PLAINTEXT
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
  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS: '3000'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MS: '1000'
  KAFKA_SSL_ALLOW_DN_CHANGES: 'true'
  KAFKA_SSL_ALLOW_SAN_CHANGES: 'true'
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:^CN=([^,]+).*$/$1/,DEFAULT
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SUPER_USERS: User:kafka-node
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: 82498c4bf0e4d472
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
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}],"httpServer":{"authentication":{"basic":{"username":"messaging.services","password":"@/etc/kafka/secrets/services-password@"}}}} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000
    -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 -Dkeystore.pkcs12.keyPbeIterationCount=1 -Djdk.net.hosts.file=/etc/messaging-hosts/kafka-1 KAFKA_JMX_PORT=9101 KAFKA_JMX_HOSTNAME=localhost KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote=true -Dcom.sun.management.jmxremote.ssl=false -Dcom.sun.management.jmxremote.authenticate=true -Dcom.sun.management.jmxremote.password.toHashes=false -Dcom.sun.management.jmxremote.password.file=/dev/shm/jmx.password -Dcom.sun.management.jmxremote.access.file=/dev/shm/jmx.access EXTRA_ARGS=-name kafkaServer'
  image: i/kafka:1
  ports: 9192:19192, 9392:19392, 29392:29392, 29192:29192
kafka-2:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: MEMBERS://kafka-2:29393,PEERS://10.0.0.2:29193,APPS://10.0.0.2:9193,OUTSIDE://10.0.0.2:9193,OPERATOR://10.0.0.2:9393
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '500'
  KAFKA_BROKER_RACK: b
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONNECTIONS_MAX_REAUTH_MS: '300000'
  KAFKA_CONTROLLER_LISTENER_NAMES: MEMBERS
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:29392,2@kafka-2:29393,3@kafka-3:29394
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: PEERS
  KAFKA_LISTENERS: MEMBERS://0.0.0.0:29393,PEERS://0.0.0.0:29193,APPS://0.0.0.0:9192,OUTSIDE://0.0.0.0:19192,OPERATOR://0.0.0.0:19392,HEALTH://127.0.0.1:9099
  KAFKA_LISTENER_NAME_APPS_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_APPS_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_APPS_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_MEMBERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OPERATOR_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OUTSIDE_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_PEERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: MEMBERS:SSL,PEERS:SSL,APPS:SASL_SSL,OUTSIDE:SASL_SSL,OPERATOR:SSL,HEALTH:PLAINTEXT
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
  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS: '3000'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MS: '1000'
  KAFKA_SSL_ALLOW_DN_CHANGES: 'true'
  KAFKA_SSL_ALLOW_SAN_CHANGES: 'true'
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:^CN=([^,]+).*$/$1/,DEFAULT
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SUPER_USERS: User:kafka-node
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: eee20884d1de8280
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
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}],"httpServer":{"authentication":{"basic":{"username":"messaging.services","password":"@/etc/kafka/secrets/services-password@"}}}} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000
    -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 -Dkeystore.pkcs12.keyPbeIterationCount=1 -Djdk.net.hosts.file=/etc/messaging-hosts/kafka-2 KAFKA_JMX_PORT=9102 KAFKA_JMX_HOSTNAME=localhost KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote=true -Dcom.sun.management.jmxremote.ssl=false -Dcom.sun.management.jmxremote.authenticate=true -Dcom.sun.management.jmxremote.password.toHashes=false -Dcom.sun.management.jmxremote.password.file=/dev/shm/jmx.password -Dcom.sun.management.jmxremote.access.file=/dev/shm/jmx.access EXTRA_ARGS=-name kafkaServer'
  image: i/kafka:1
  ports: 9193:19192, 9393:19392, 29393:29393, 29193:29193
kafka-3:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: MEMBERS://kafka-3:29394,PEERS://10.0.0.3:29194,APPS://10.0.0.3:9194,OUTSIDE://10.0.0.3:9194,OPERATOR://10.0.0.3:9394
  KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: '500'
  KAFKA_BROKER_RACK: c
  KAFKA_BROKER_SESSION_TIMEOUT_MS: '4000'
  KAFKA_CONNECTIONS_MAX_REAUTH_MS: '300000'
  KAFKA_CONTROLLER_LISTENER_NAMES: MEMBERS
  KAFKA_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: '500'
  KAFKA_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: '500'
  KAFKA_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: '1500'
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:29392,2@kafka-2:29393,3@kafka-3:29394
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '3000'
  KAFKA_INTER_BROKER_LISTENER_NAME: PEERS
  KAFKA_LISTENERS: MEMBERS://0.0.0.0:29394,PEERS://0.0.0.0:29194,APPS://0.0.0.0:9192,OUTSIDE://0.0.0.0:19192,OPERATOR://0.0.0.0:19392,HEALTH://127.0.0.1:9099
  KAFKA_LISTENER_NAME_APPS_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_APPS_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_APPS_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_MEMBERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OPERATOR_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_NAME_OUTSIDE_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/clients.pem
  KAFKA_LISTENER_NAME_OUTSIDE_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/clients-ca.pem
  KAFKA_LISTENER_NAME_PEERS_SSL_CLIENT_AUTH: required
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: MEMBERS:SSL,PEERS:SSL,APPS:SASL_SSL,OUTSIDE:SASL_SSL,OPERATOR:SSL,HEALTH:PLAINTEXT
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
  KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '2'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '12'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '3'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS: '3000'
  KAFKA_SOCKET_CONNECTION_SETUP_TIMEOUT_MS: '1000'
  KAFKA_SSL_ALLOW_DN_CHANGES: 'true'
  KAFKA_SSL_ALLOW_SAN_CHANGES: 'true'
  KAFKA_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  KAFKA_SSL_KEYSTORE_TYPE: PEM
  KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:^CN=([^,]+).*$/$1/,DEFAULT
  KAFKA_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  KAFKA_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_SUPER_USERS: User:kafka-node
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '2'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '12'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '3'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: 553e04bddb08e1a4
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
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}],"httpServer":{"authentication":{"basic":{"username":"messaging.services","password":"@/etc/kafka/secrets/services-password@"}}}} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms2048m -Xmx2048m KAFKA_JVM_PERFORMANCE_OPTS=-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:G1HeapRegionSize=16M -XX:+ExplicitGCInvokesConcurrent -XX:+ParallelRefProcEnabled -XX:Tier4InvocationThreshold=50000 -XX:Tier4MinInvocationThreshold=6000
    -XX:Tier4CompileThreshold=150000 -XX:Tier4BackEdgeThreshold=400000 -Dkeystore.pkcs12.keyPbeIterationCount=1 -Djdk.net.hosts.file=/etc/messaging-hosts/kafka-3 KAFKA_JMX_PORT=9103 KAFKA_JMX_HOSTNAME=localhost KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote=true -Dcom.sun.management.jmxremote.ssl=false -Dcom.sun.management.jmxremote.authenticate=true -Dcom.sun.management.jmxremote.password.toHashes=false -Dcom.sun.management.jmxremote.password.file=/dev/shm/jmx.password -Dcom.sun.management.jmxremote.access.file=/dev/shm/jmx.access EXTRA_ARGS=-name kafkaServer'
  image: i/kafka:1
  ports: 9194:19192, 9394:19392, 29394:29394, 29194:29194
kafka-canary:
  MESSAGING_LOGIN_FILE: /etc/kafka/secrets/services-login
  MESSAGING_SETTINGS_FILE: /etc/messaging/settings.json
  built-from: c535b1853ebad2a1
  command: python3 -m messaging.services.canary
  image: i/services:1
  ports: ''
kafka-disk-guard:
  MESSAGING_LOGIN_FILE: /etc/kafka/secrets/services-login
  MESSAGING_SETTINGS_FILE: /etc/messaging/settings.json
  built-from: f538b4a92ed8ebcc
  command: python3 -m messaging.services.disk_guard
  image: i/services:1
  ports: ''
kafka-lb:
  built-from: e5339ed2ad9cd471
  command: bash -c trap 'exit 0' TERM USR1; until [ -s /etc/kafka-lb/haproxy.cfg ]; do sleep 0.2 & wait $!; done; exec haproxy -W -db -f /etc/kafka-lb/haproxy.cfg
  image: i/haproxy:1
  ports: 9195:19195, 8481:8481, 8181:8181, 8381:8381, 8504:8504, 8704:8704, 8180:8180, 8380:8380, 9190:9190, 9390:9390
kafka-lb-b:
  built-from: cb911facc0d46268
  command: bash -c trap 'exit 0' TERM USR1; until [ -s /etc/kafka-lb/haproxy.cfg ]; do sleep 0.2 & wait $!; done; exec haproxy -W -db -f /etc/kafka-lb/haproxy.cfg
  image: i/haproxy:1
  ports: 9195:19195, 8481:8481, 8181:8181, 8381:8381, 8504:8504, 8704:8704
kafka-lb-c:
  built-from: c28bdf77177ed896
  command: bash -c trap 'exit 0' TERM USR1; until [ -s /etc/kafka-lb/haproxy.cfg ]; do sleep 0.2 & wait $!; done; exec haproxy -W -db -f /etc/kafka-lb/haproxy.cfg
  image: i/haproxy:1
  ports: 9195:19195, 8481:8481, 8181:8181, 8381:8381, 8504:8504, 8704:8704
kafka-ui:
  CONSOLE_DIRECT_PORT: '8080'
  KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: 10.0.0.1:9392,10.0.0.2:9393,10.0.0.3:9394
  KAFKA_CLUSTERS_0_MANUAL: https://10.0.0.1:9190/user
  KAFKA_CLUSTERS_0_NAME: iot-platform-prod
  KAFKA_CLUSTERS_0_OWNERS: /etc/stream-owners.json
  KAFKA_CLUSTERS_0_PROMETHEUS: http://prometheus:9090
  KAFKA_CLUSTERS_0_PROPERTIES_SECURITY_PROTOCOL: SSL
  KAFKA_CLUSTERS_0_PROPERTIES_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  KAFKA_CLUSTERS_0_PROPERTIES_SSL_KEYSTORE_TYPE: PEM
  KAFKA_CLUSTERS_0_PROPERTIES_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  KAFKA_CLUSTERS_0_PROPERTIES_SSL_TRUSTSTORE_TYPE: PEM
  KAFKA_CLUSTERS_0_SCHEMAREGISTRY: http://kafka-lb:8081
  KAFKA_CLUSTERS_0_STACK: dev
  MESSAGING_LOGIN_FILE: /etc/kafka/secrets/services-login
  built-from: b09f1c641b4ffd97
  command: ''
  image: i/ui:1
  ports: ''
node-exporter:
  built-from: 0be3a8c996fe4ff4
  command: --collector.textfile.directory=/etc --collector.textfile.directory=/etc/kafka/secrets --web.config.file=/etc/kafka/secrets/services-web.yaml
  image: i/monitoring:1
  ports: ''
node-exporter-b:
  built-from: 706426cfe5d611cb
  command: --collector.textfile.directory=/etc --collector.textfile.directory=/etc/kafka/secrets --web.config.file=/etc/kafka/secrets/services-web.yaml
  image: i/monitoring:1
  ports: ''
node-exporter-c:
  built-from: 56ef0bcad074e9b5
  command: --collector.textfile.directory=/etc --collector.textfile.directory=/etc/kafka/secrets --web.config.file=/etc/kafka/secrets/services-web.yaml
  image: i/monitoring:1
  ports: ''
prometheus:
  built-from: 82ff3f97ae06b525
  command: --config.file=/etc/prometheus/prometheus.yml --storage.tsdb.path=/prometheus --storage.tsdb.retention.time=1296000s --storage.tsdb.retention.size=2048MB --web.external-url=https://10.0.0.1:9190 --web.user-assets=/etc/prometheus/manual --web.listen-address=:9090 --web.config.file=/etc/kafka/secrets/services-web.yaml
  image: i/monitoring:1
  ports: ''
schema-registry-1:
  MESSAGING_HEADER_FILE: /etc/kafka/secrets/services-header
  SCHEMA_REGISTRY_HEAP_OPTS: -Xms256m -Xmx256m
  SCHEMA_REGISTRY_HOST_NAME: 10.0.0.1
  SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: SSL://10.0.0.1:9392,SSL://10.0.0.2:9393,SSL://10.0.0.3:9394
  SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS: '300000'
  SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL: SSL
  SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_TYPE: PEM
  SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_TYPE: PEM
  SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR: '3'
  SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: backward
  built-from: 7fcb3ba37d316538
  command: ''
  image: i/registry:1
  ports: ''
schema-registry-2:
  MESSAGING_HEADER_FILE: /etc/kafka/secrets/services-header
  SCHEMA_REGISTRY_HEAP_OPTS: -Xms256m -Xmx256m
  SCHEMA_REGISTRY_HOST_NAME: 10.0.0.2
  SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: SSL://10.0.0.1:9392,SSL://10.0.0.2:9393,SSL://10.0.0.3:9394
  SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS: '300000'
  SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL: SSL
  SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_LOCATION: /etc/kafka/secrets/own.pem
  SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_TYPE: PEM
  SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_LOCATION: /etc/kafka/secrets/own-ca.pem
  SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_TYPE: PEM
  SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR: '3'
  SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: backward
  built-from: 8922b4271388fcf9
  command: ''
  image: i/registry:1
  ports: ''
