kafka-dev:
  CLUSTER_ID: P94paLLKpfN-hg5-dac_Yw
  KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-dev:29092,CLIENT://kafka-dev:9092,EXTERNAL://localhost:9092
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-dev:9093
  KAFKA_DEFAULT_REPLICATION_FACTOR: '1'
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0'
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: CONTROLLER://0.0.0.0:9093,INTERNAL://0.0.0.0:29092,CLIENT://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: '16777216'
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_MIN_INSYNC_REPLICAS: '1'
  KAFKA_NODE_ID: '1'
  KAFKA_NUM_PARTITIONS: '1'
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1'
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1'
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: '1'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: '1'
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: '1'
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1'
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '1'
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1'
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: 'false'
  built-from: c46b5b824b3c03ac
  command: 'bash -c data=$KAFKA_LOG_DIRS

    scratch=${NODE_SCRATCH:-/dev/shm}

    waiting=$scratch/waits-for-disk

    use_reserve=$scratch/use-reserve

    stopping=$scratch/stops-for-disk

    logging=$scratch/log4j2.properties

    mib=1048576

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

    follow_log_level() {

    local wanted=INFO quiet=WARN name

    [[ ! -f $data/log-level ]] || read -r wanted <"$data/log-level"

    [[ $wanted =~ ^(DEBUG|INFO|WARN|ERROR)$ ]] || wanted=${log_level:-INFO}

    [[ $wanted != "$log_level" ]] || return 0

    log_level=$wanted

    [[ $log_level != ERROR ]] || quiet=ERROR

    {

    printf ''%s\n'' monitorInterval=2 appender.out.type=Console appender.out.name=OUT \

    appender.out.layout.type=PatternLayout ''appender.out.layout.pattern=[%d] %p %m (%c)%n'' \

    rootLogger.appenderRef.out.ref=OUT "rootLogger.level=$log_level"

    for name in kafka.request.logger ''kafka.network.RequestChannel$'' state.change.logger; do

    printf ''logger.%s.%s\n'' "${name//[.$]/}" "name=$name" "${name//[.$]/}" "level=$quiet"

    done

    } >"$logging.new" && mv "$logging.new" "$logging"

    }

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

    printf %s "$0" >"$scratch/agent.json"

    for agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do

    agent_option=" -javaagent:$agent=9404:$scratch/agent.json"

    done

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

    trap ''exit 143'' TERM INT

    kill $watcher

    [[ -e $stopping ]] || exit $code

    rm "$stopping"

    done {"lowercaseOutputName":true,"includeObjectNames":["kafka.controller:type=KafkaController,name=*","kafka.controller:type=ControllerStats,name=*","kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs","kafka.log:type=LogManager,name=OfflineLogDirectoryCount","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce","kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer","kafka.network:type=RequestChannel,name=RequestQueueSize","kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent","kafka.server:type=BrokerTopicMetrics,name=*","kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*","kafka.server:type=Produce,*","kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent","kafka.server:type=ReplicaManager,name=*","kafka.server:type=broker-metadata-metrics","kafka.server:type=raft-metrics"],"rules":[{"pattern":"^kafka.server<type=BrokerTopicMetrics, name=BytesInPerSec, topic=(.+)><>Count:","name":"kafka_server_topic_bytes_in_total","type":"COUNTER","labels":{"topic":"$1"}},{"pattern":"^kafka.server<type=Produce(?:,
    user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>byte-rate: (?:\\d{4}|\\d\\.\\d+E\\d)","name":"kafka_server_client_produce_bytes_per_second","type":"GAUGE","labels":{"user":"$1","client_id":"$2"}},{"pattern":"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\"?(.+?)\"?)?><>throttle-time: [1-9][\\d.]*(?:E\\d+)?$","name":"kafka_server_client_produce_throttle_seconds","type":"GAUGE","valueFactor":0.001,"labels":{"user":"$1","client_id":"$2"}},{"pattern":"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\w+, topic=))"}]} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms512m -Xmx512m KAFKA_JVM_PERFORMANCE_OPTS=-XX:+UseSerialGC -XX:TieredStopAtLevel=1 KAFKA_JMX_PORT=9101 KAFKA_JMX_HOSTNAME=localhost EXTRA_ARGS=-name kafkaServer'
  image: i/kafka:1
  ports: 9092:19092, 9101:9101
kafka-ui-dev:
  KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS: kafka-dev:9092
  KAFKA_CLUSTERS_0_NAME: iot-platform-dev
  KAFKA_CLUSTERS_0_SCHEMAREGISTRY: http://schema-registry-dev:8081
  built-from: 87ad5b29ac8dfdf0
  command: ''
  image: i/ui:1
  ports: 8080:8080
schema-registry-dev:
  SCHEMA_REGISTRY_HEAP_OPTS: -Xms256m -Xmx256m
  SCHEMA_REGISTRY_HOST_NAME: schema-registry-dev
  SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://kafka-dev:9092
  SCHEMA_REGISTRY_KAFKASTORE_INIT_TIMEOUT_MS: '300000'
  SCHEMA_REGISTRY_KAFKASTORE_TOPIC_REPLICATION_FACTOR: '1'
  SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
  SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL: backward
  built-from: 20f18d7a1f0d198f
  command: ''
  image: i/registry:1
  ports: 8081:8081
