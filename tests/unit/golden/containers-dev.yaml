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
  KAFKA_LOG4J_LOGGERS: kafka.controller=INFO,state.change.logger=WARN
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
  built-from: 2d55daf750fc065b
  command: "bash -c printf %s \"$0\" >/tmp/agent.json\nfor agent in /usr/share/java/cp-base-new/jmx_prometheus_javaagent*.jar; do\n  [ ! -f \"$agent\" ] || set -- \"$@\" \"KAFKA_OPTS=-javaagent:$agent=9404:/tmp/agent.json\"\ndone\nexec \"$@\" {\"lowercaseOutputName\":true,\"includeObjectNames\":[\"kafka.controller:type=KafkaController,name=*\",\"kafka.controller:type=ControllerStats,name=*\",\"kafka.log:type=LogManager,name=OfflineLogDirectoryCount\",\"kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Produce\",\"kafka.network:type=RequestMetrics,name=TotalTimeMs,request=FetchConsumer\",\"kafka.network:type=RequestChannel,name=RequestQueueSize\",\"kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent\",\"kafka.server:type=BrokerTopicMetrics,name=*\",\"kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec,topic=*\",\"kafka.server:type=Produce,*\",\"kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent\",\"kafka.server:type=ReplicaManager,name=*\"\
    ,\"kafka.server:type=broker-metadata-metrics\",\"kafka.server:type=raft-metrics\"],\"rules\":[{\"pattern\":\"^kafka.server<type=BrokerTopicMetrics, name=BytesInPerSec, topic=(.+)><>Count:\",\"name\":\"kafka_server_topic_bytes_in_total\",\"type\":\"COUNTER\",\"labels\":{\"topic\":\"$1\"}},{\"pattern\":\"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\\\"?(.+?)\\\"?)?><>byte-rate: (?:\\\\d{4}|\\\\d\\\\.\\\\d+E\\\\d)\",\"name\":\"kafka_server_client_produce_bytes_per_second\",\"type\":\"GAUGE\",\"labels\":{\"user\":\"$1\",\"client_id\":\"$2\"}},{\"pattern\":\"^kafka.server<type=Produce(?:, user=([^,]+))?(?:, client-id=\\\"?(.+?)\\\"?)?><>throttle-time: [1-9][\\\\d.]*(?:E\\\\d+)?$\",\"name\":\"kafka_server_client_produce_throttle_seconds\",\"type\":\"GAUGE\",\"valueFactor\":0.001,\"labels\":{\"user\":\"$1\",\"client_id\":\"$2\"}},{\"pattern\":\"^(?!kafka.server<type=(?:Produce|BrokerTopicMetrics, name=\\\\w+, topic=))\"}]} /etc/confluent/docker/run KAFKA_HEAP_OPTS=-Xms512m -Xmx512m\
    \ KAFKA_JVM_PERFORMANCE_OPTS=-XX:+UseSerialGC -XX:TieredStopAtLevel=1 KAFKA_JMX_PORT=9101 KAFKA_JMX_HOSTNAME=localhost EXTRA_ARGS=-name kafkaServer"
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
