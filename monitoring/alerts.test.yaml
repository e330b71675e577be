# `promtool test rules monitoring/alerts.test.yaml`: what each alert must say, and when it must be silent.
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: a broker is down, another one restarts
    interval: 15s
    input_series:
      - {series: 'up{job="kafka", instance="kafka-1"}', values: "1x3 0x60"}
      - {series: 'up{job="kafka", instance="kafka-2"}', values: "1x10 0x4 1x60"}
    alert_rule_test:
      - {eval_time: 2m, alertname: KafkaBrokerDown}
      - eval_time: 4m
        alertname: KafkaBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: kafka, instance: kafka-1}
            exp_annotations:
              summary: kafka-1 does not answer
              action: "`messaging health` says why; `messaging repair` starts a node that was stopped"
              runbook: docs/runbooks/brokers.md#a-broker-failed
  - name: a broker crashes again and again, another one goes through two rolling restarts
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-1"}', values: "0 0 120 _ 240 300 300"}
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-2"}', values: "0 60 60 60 240 240 240"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="KafkaBrokerRestarts"}', eval_time: 4m}
      - expr: ALERTS{alertname="KafkaBrokerRestarts"}
        eval_time: 6m
        exp_samples:
          - labels: 'ALERTS{alertname="KafkaBrokerRestarts", alertstate="firing", severity="critical", job="kafka", instance="kafka-1"}'
            value: 1
  - name: three updates restart one broker, and one update sends another into a crash loop
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-1"}', values: "0 60x2 240x2 420x20"}
      - {series: 'messaging_node_revision{job="host", instance="n", node="kafka-1"}', values: "7x2 3x2 9x2 4x20"}
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-2"}', values: "0+60x20"}
      - {series: 'messaging_node_revision{job="host", instance="n", node="kafka-2"}', values: "7x2 3x20"}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname="KafkaBrokerRestarts"}[20m]))
        eval_time: 20m
        exp_samples: [{labels: '{instance="kafka-2"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="KafkaBrokerRestarts"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="kafka-2"}', value: 1}]
  - name: a topic is deleted, a new one comes a minute late, and then the exporter fails
    interval: 1m
    input_series:
      - {series: 'messaging_topic_declared{topic="deleted"}', values: "1x20"}
      - {series: 'messaging_topic_declared{topic="new"}', values: "_x3 1x17"}
      - {series: 'kafka_brokers', values: "3x9 stale"}
      - {series: 'kafka_topic_partitions{topic="deleted"}', values: "7 stale"}
      - {series: 'kafka_topic_partitions{topic="other"}', values: "7x9 stale"}
      - {series: 'kafka_topic_partitions{topic="new"}', values: "_x4 1x5 stale"}
    promql_expr_test:
      - expr: ALERTS{alertname="TopicMissing"}
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="TopicMissing", alertstate="firing", severity="critical", topic="deleted"}', value: 1}
      - {expr: 'ALERTS{alertname="TopicMissing"}', eval_time: 18m}
  - name: all topics are gone, and later the exporter sees no broker
    interval: 1m
    input_series:
      - {series: 'messaging_topic_declared{topic="orders"}', values: "1x20"}
      - {series: 'kafka_topic_partitions{topic="orders"}', values: "3x2 stale"}
      - {series: 'kafka_brokers', values: "3x10 0x9"}
    promql_expr_test:
      - expr: count by (topic) (ALERTS{alertname=~"TopicMissing", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (topic) (ALERTS{alertname=~"TopicMissing", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{topic="orders"}', value: 1}]
      - expr: count by (topic) (ALERTS{alertname=~"TopicMissing", alertstate="firing"})
        eval_time: 18m
        exp_samples: []
  - name: one of the canary's partitions stays silent, another one only during a restart
    interval: 15s
    input_series:
      - {series: 'messaging_canary_silence_seconds{partition="0"}', values: "0x4 0+15x20"}
      - {series: 'messaging_canary_silence_seconds{partition="1"}', values: "0x4 0+15x6 0x20"}
      - {series: 'messaging_canary_lost_total{partition="1", broker="2"}', values: "0x16 1x10"}
      - {series: 'messaging_canary_partitions', values: "2x8 0x60"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname=~"Canary.*", alertstate="firing"}', eval_time: 3m}
      - expr: ALERTS{alertname=~"Canary.*", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="CanaryFails", alertstate="firing", severity="critical", partition="0"}', value: 1}
          - {labels: 'ALERTS{alertname="CanaryLostProbes", alertstate="firing", severity="critical", partition="1"}', value: 1}
      - expr: ALERTS{alertname="CanaryIdle", alertstate="firing"}
        eval_time: 13m
        exp_samples:
          - {labels: 'ALERTS{alertname="CanaryIdle", alertstate="firing", severity="warning"}', value: 1}
  - name: the canary has no right to its topic, which says nothing about the cluster
    interval: 15s
    input_series:
      - {series: 'messaging_canary_silence_seconds{partition="0"}', values: "0+15x60"}
      - {series: 'messaging_canary_denied', values: "1x60"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"Canary.*", alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="CanaryIdle", alertstate="firing", severity="warning"}', value: 1}
  - name: the quorum is lost, and with it who counts
    interval: 15s
    input_series:
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x10 0x60"}
      - {series: 'kafka_controller_kafkacontroller_value{name="OfflinePartitionsCount", instance="kafka-1"}', values: "0x70"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing", severity!="none"}
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="KafkaNoActiveController", alertstate="firing", severity="critical"}', value: 1}
  - name: what only a fault of a disk or of Kafka itself would cause
    interval: 15s
    input_series:
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x70"}
      - {series: 'kafka_controller_kafkacontroller_value{name="MetadataErrorCount", instance="kafka-1"}', values: "0x10 1x60"}
      - {series: 'kafka_log_logmanager_value{name="OfflineLogDirectoryCount", instance="kafka-2"}', values: "0x10 1x60"}
      - {series: 'kafka_controller_controllerstats_count{name="UncleanLeaderElectionsPerSec", instance="kafka-1"}', values: "0x10 2x60"}
      - {series: 'kafka_network_requestchannel_value{name="RequestQueueSize", instance="kafka-3"}', values: "0 3x70"}
      - {series: 'kafka_network_requestchannel_value{name="RequestQueueSize", instance="kafka-1"}', values: "0 3x6 0 3x6 0 3x6 0 3x6 0 3x6 0 3x6 0 3x6 0x9"}
      - {series: 'jmx_scrape_error{instance="kafka-3"}', values: "1x70"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", severity!="none"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="KafkaMetadataErrors", instance="kafka-1"}', value: 1}
          - {labels: '{alertname="KafkaOfflineLogDirectory", instance="kafka-2"}', value: 1}
          - {labels: '{alertname="KafkaUncleanElection", instance="kafka-1"}', value: 1}
          - {labels: '{alertname="KafkaBusy", instance="kafka-3"}', value: 1}
          - {labels: '{alertname="KafkaMetricsIncomplete", instance="kafka-3"}', value: 1}
  - name: a disk that syncs slowly for ten minutes, and not one that does so for five
    interval: 1m
    input_series:
      - {series: 'kafka_log_logflushstats_50thpercentile{instance="kafka-1"}', values: "2 45x15"}
      - {series: 'kafka_log_logflushstats_50thpercentile{instance="kafka-2"}', values: "2x6 45x5 2x4"}
      - {series: 'kafka_log_logflushstats_50thpercentile{instance="kafka-3"}', values: "10x16"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KafkaSlowSync", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="kafka-1"}', value: 1}]
  - name: unclean elections come before the first scrape after a power failure; those of another node are old
    interval: 1m
    input_series:
      - {series: 'kafka_controller_controllerstats_count{job="kafka", name="UncleanLeaderElectionsPerSec", instance="kafka-1"}', values: "0 stale _x28 50x30"}
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-1"}', values: "0 stale _x28 1770x30"}
      - {series: 'kafka_controller_controllerstats_count{job="kafka", name="UncleanLeaderElectionsPerSec", instance="kafka-2"}', values: "_x30 4x30"}
      - {series: 'process_start_time_seconds{job="kafka", instance="kafka-2"}', values: "_x30 0x30"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname=~"KafkaUncleanElection", alertstate="firing"})
        eval_time: 32m
        exp_samples: [{labels: '{instance="kafka-1"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname=~"KafkaUncleanElection", alertstate="firing"})
        eval_time: 45m
        exp_samples: []
  - name: one group is slow, one stands still, one reads an idle stream, one cannot be asked any more
    interval: 15s
    input_series:
      - {series: 'limit:lag_seconds', values: "300x200"}
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x200"}
      - {series: 'kafka_topic_partition_current_offset{topic="busy", partition="0"}', values: "6000+150x200"}
      - {series: 'kafka_topic_partition_current_offset{topic="idle", partition="0"}', values: "5x200"}
      - {series: 'kafka_topic_partition_current_offset{topic="busy.dlq.poison", partition="0"}', values: "0x100 1x100"}
      - {series: 'kafka_topic_partition_current_offset{topic="dlq.workers", partition="0"}', values: "0x100 1x100"}
      - {series: 'kafka_consumergroup_lag{consumergroup="slow", topic="busy", partition="0"}', values: "6000x200"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="slow", topic="busy", partition="0"}', values: "0+150x200"}
      - {series: 'kafka_consumergroup_lag{consumergroup="gone", topic="idle", partition="0"}', values: "5x200"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="gone", topic="idle", partition="0"}', values: "0x200"}
      - {series: 'kafka_consumergroup_lag{consumergroup="well", topic="idle", partition="0"}', values: "0x200"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="well", topic="idle", partition="0"}', values: "5x200"}
      - {series: 'kafka_consumergroup_lag{consumergroup="registry", topic="_schemas", partition="0"}', values: "1x200"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="registry", topic="_schemas", partition="0"}', values: "3x200"}
      - {series: 'kafka_consumergroup_members{consumergroup="lost"}', values: "1x200"}
      - {series: 'kafka_consumergroup_lag_sum{consumergroup="lost", topic="idle"}', values: "0x70 stale"}
    promql_expr_test:
      - expr: count by (alertname, consumergroup, topic) (ALERTS{alertstate="firing", severity!="none"})
        eval_time: 27m
        exp_samples:
          - {labels: '{alertname="ConsumerBehind", consumergroup="slow", topic="busy"}', value: 1}
          - {labels: '{alertname="ConsumerBehind", consumergroup="gone", topic="idle"}', value: 1}
          - {labels: '{alertname="ConsumerStalled", consumergroup="gone", topic="idle"}', value: 1}
          - {labels: '{alertname="LagUnknown", consumergroup="lost"}', value: 1}
          - {labels: '{alertname="DeadLetters", topic="busy.dlq.poison"}', value: 1}
          - {labels: '{alertname="DeadLetters", topic="dlq.workers"}', value: 1}
    alert_rule_test:
      - alertname: DeadLetters
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning, topic: busy.dlq.poison}
            exp_annotations:
              summary: New dead letters in busy.dlq.poison
              action: "`messaging dlq show busy` says why consumers could not process them"
              runbook: docs/runbooks/consumers.md#dead-letters
          - exp_labels: {severity: warning, topic: dlq.workers}
            exp_annotations:
              summary: New dead letters in dlq.workers
              action: "`messaging topic consume dlq.workers` shows what a share group could not process"
              runbook: docs/runbooks/consumers.md#dead-letters
  - name: the producer stops at minute 20; one group crawls, one catches up, one stops at minute 40, and one is at a transaction's end
    interval: 1m
    input_series:
      - {series: 'limit:lag_seconds', values: "300x70"}
      - {series: 'kafka_topic_partition_current_offset{topic="flood", partition="0"}', values: "100000+5000x20 200000x50"}
      - {series: 'kafka_consumergroup_lag{consumergroup="crawls", topic="flood", partition="0"}', values: "100000+4990x20 199790-10x49"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="crawls", topic="flood", partition="0"}', values: "0+10x70"}
      - {series: 'kafka_consumergroup_lag{consumergroup="catches-up", topic="flood", partition="0"}', values: "100000+1000x20 116000-4000x29 0x20"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="catches-up", topic="flood", partition="0"}', values: "0+4000x50 200000x20"}
      - {series: 'kafka_consumergroup_lag{consumergroup="stops", topic="flood", partition="0"}', values: "100000+4990x20 199790-10x19 199600x30"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="stops", topic="flood", partition="0"}', values: "0+10x40 400x30"}
      - {series: 'kafka_topic_partition_current_offset{topic="quiet", partition="0"}', values: "0x30 2x40"}
      - {series: 'kafka_consumergroup_lag{consumergroup="done", topic="quiet", partition="0"}', values: "0x30 1x40"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="done", topic="quiet", partition="0"}', values: "0x30 1x40"}
    promql_expr_test:
      - expr: count by (consumergroup) (ALERTS{alertname=~"ConsumerBehind", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{consumergroup="crawls"}', value: 1}, {labels: '{consumergroup="catches-up"}', value: 1}, {labels: '{consumergroup="stops"}', value: 1}]
      - expr: count by (consumergroup) (ALERTS{alertname=~"ConsumerBehind", alertstate="firing"})
        eval_time: 52m
        exp_samples: [{labels: '{consumergroup="crawls"}', value: 1}, {labels: '{consumergroup="stops"}', value: 1}]
      - expr: count by (consumergroup) (ALERTS{alertname=~"ConsumerBehind", alertstate="firing"})
        eval_time: 70m
        exp_samples: [{labels: '{consumergroup="crawls"}', value: 1}, {labels: '{consumergroup="stops"}', value: 1}]
      - expr: count by (consumergroup) (count_over_time(ALERTS{alertname=~"ConsumerBehind", alertstate="firing"}[70m]))
        eval_time: 70m
        exp_samples: [{labels: '{consumergroup="crawls"}', value: 1}, {labels: '{consumergroup="catches-up"}', value: 1}, {labels: '{consumergroup="stops"}', value: 1}]
      - expr: count by (alertname, consumergroup) (ALERTS{alertname=~"ConsumerBehind|ConsumerStalled", alertstate="firing"})
        eval_time: 56m
        exp_samples: [{labels: '{alertname="ConsumerBehind", consumergroup="crawls"}', value: 1}, {labels: '{alertname="ConsumerBehind", consumergroup="stops"}', value: 1}, {labels: '{alertname="ConsumerStalled", consumergroup="stops"}', value: 1}]
  - name: a group stalls behind a burst at minute 3, and a few messages follow at minute 14
    interval: 1m
    input_series:
      - {series: 'limit:lag_seconds', values: "60x20"}
      - {series: 'kafka_topic_partition_current_offset{topic="t", partition="0"}', values: "0x2 5000x10 5010x6"}
      - {series: 'kafka_topic_partition_current_offset{topic="t", partition="1"}', values: "0x13 10x6"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="stalled", topic="t", partition="0"}', values: "0x20"}
      - {series: 'kafka_consumergroup_lag{consumergroup="stalled", topic="t", partition="0"}', values: "0x2 5000x10 5010x6"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="stalled", topic="t", partition="1"}', values: "0x20"}
      - {series: 'kafka_consumergroup_lag{consumergroup="stalled", topic="t", partition="1"}', values: "0x13 10x6"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="after-burst", topic="t", partition="0"}', values: "0x2 5000x17"}
      - {series: 'kafka_consumergroup_lag{consumergroup="after-burst", topic="t", partition="0"}', values: "0x13 10x6"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="at-transaction-end", topic="t", partition="0"}', values: "0x2 4999x17"}
      - {series: 'kafka_consumergroup_lag{consumergroup="at-transaction-end", topic="t", partition="0"}', values: "0x2 1x10 11x6"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="well", topic="t", partition="0"}', values: "0x2 5000x10 5010x6"}
      - {series: 'kafka_consumergroup_lag{consumergroup="well", topic="t", partition="0"}', values: "0x20"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="no-offset", topic="t", partition="0"}', values: "-1x20"}
      - {series: 'kafka_consumergroup_lag{consumergroup="no-offset", topic="t", partition="0"}', values: "-1x20"}
    promql_expr_test:
      - expr: group:lag:seconds
        eval_time: 15m
        exp_samples:
          - {labels: 'group:lag:seconds{consumergroup="stalled", topic="t"}', value: 720}
          - {labels: 'group:lag:seconds{consumergroup="after-burst", topic="t"}', value: 60}
          - {labels: 'group:lag:seconds{consumergroup="at-transaction-end", topic="t"}', value: 60}
          - {labels: 'group:lag:seconds{consumergroup="well", topic="t"}', value: 0}
          - {labels: 'group:lag:seconds{consumergroup="no-offset", topic="t"}', value: 0}
    alert_rule_test:
      - alertname: ConsumerBehind
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, topic: t, consumergroup: stalled}
            exp_annotations:
              summary: Consumer group stalled has a lag of 13m 0s in t
              action: "`messaging group describe stalled` shows its members. If they run, start more, at most one per partition"
              runbook: docs/runbooks/consumers.md#a-consumer-does-not-keep-up
  - name: the lag of a group that reads is the age of its next message, also after retention or a new topic of the same name
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_current_offset{topic="t", partition="0"}', values: "0+100x60"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="half-speed", topic="t", partition="0"}', values: "0+50x60"}
      - {series: 'kafka_consumergroup_lag{consumergroup="half-speed", topic="t", partition="0"}', values: "0+50x60"}
      - {series: 'kafka_topic_partition_current_offset{topic="short", partition="0"}', values: "0+100x60"}
      - {series: 'kafka_topic_partition_oldest_offset{topic="short", partition="0"}', values: "0x10 100+100x49"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="expired", topic="short", partition="0"}', values: "0x60"}
      - {series: 'kafka_consumergroup_lag{consumergroup="expired", topic="short", partition="0"}', values: "0+100x60"}
      - {series: 'kafka_topic_partition_current_offset{topic="again", partition="0"}', values: "9000x49 0 50x9"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="new", topic="again", partition="0"}', values: "_x50 0x10"}
      - {series: 'kafka_consumergroup_lag{consumergroup="new", topic="again", partition="0"}', values: "_x50 0 50x9"}
    promql_expr_test:
      - expr: group:lag:seconds
        eval_time: 60m
        exp_samples:
          - {labels: 'group:lag:seconds{consumergroup="half-speed", topic="t"}', value: 1740}
          - {labels: 'group:lag:seconds{consumergroup="expired", topic="short"}', value: 540}
          - {labels: 'group:lag:seconds{consumergroup="new", topic="again"}', value: 540}
  - name: a group stands still for hours
    interval: 4m
    input_series:
      - {series: 'kafka_topic_partition_current_offset{topic="t", partition="0"}', values: "0x14 70x110"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="g", topic="t", partition="0"}', values: "0x125"}
      - {series: 'kafka_consumergroup_lag{consumergroup="g", topic="t", partition="0"}', values: "0x14 70x110"}
    promql_expr_test:
      - expr: group:lag:seconds
        eval_time: 3h
        exp_samples:
          - {labels: 'group:lag:seconds{consumergroup="g", topic="t"}', value: 7200}
      - expr: group:lag:seconds
        eval_time: 8h
        exp_samples:
          - {labels: 'group:lag:seconds{consumergroup="g", topic="t"}', value: 25200}
  - name: a group's name has shell code and control characters
    interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag{consumergroup="a;touch b\x1b\u202e\nc", topic="t"}', values: "9x30"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="a;touch b\x1b\u202e\nc", topic="t"}', values: "1x30"}
      - {series: 'kafka_consumergroup_lag{consumergroup="shop.billing-2", topic="t"}', values: "9x30"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="shop.billing-2", topic="t"}', values: "1x30"}
    alert_rule_test:
      - alertname: ConsumerStalled
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, topic: t, consumergroup: 'a;touch b\x1b\u202e\nc'}
            exp_annotations:
              summary: 'Consumer group a;touch b\x1b\u202e\nc has a lag of 9 messages in t and reads none'
              action: "`messaging group describe GROUP` shows whether its members run, and at which offset they stop"
              runbook: docs/runbooks/consumers.md#a-consumer-does-not-keep-up
          - exp_labels: {severity: warning, topic: t, consumergroup: shop.billing-2}
            exp_annotations:
              summary: Consumer group shop.billing-2 has a lag of 9 messages in t and reads none
              action: "`messaging group describe shop.billing-2` shows whether its members run, and at which offset they stop"
              runbook: docs/runbooks/consumers.md#a-consumer-does-not-keep-up
  - name: retention deletes a segment at minute 10, and another topic is trimmed to its end
    interval: 15s
    input_series:
      - {series: 'kafka_topic_partition_oldest_offset{topic="t", partition="0"}', values: "0x39 5000000x280"}
      - {series: 'kafka_topic_partition_current_offset{topic="t", partition="0"}', values: "9000000x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="stands", topic="t", partition="0"}', values: "7x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="deleted", topic="t", partition="0"}', values: "7x50 stale"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="jumps \"", topic="t", partition="0"}', values: "1000000+1x39 5000010+1x280"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="ahead", topic="t", partition="0"}', values: "5000000x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="transaction", topic="t", partition="0"}', values: "4999999x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="no-offset", topic="t", partition="0"}', values: "-1x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="messaging-replay.t", topic="t", partition="0"}', values: "7x320"}
      - {series: 'kafka_topic_partition_oldest_offset{topic="trimmed", partition="0"}', values: "0x39 4000x280"}
      - {series: 'kafka_topic_partition_current_offset{topic="trimmed", partition="0"}', values: "100+100x320"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="keeps-up", topic="trimmed", partition="0"}', values: "90+100x320"}
    promql_expr_test:
      - expr: count by (consumergroup) (ALERTS{alertname="ConsumerMissedMessages"})
        eval_time: 75m
        exp_samples: [{labels: '{consumergroup="stands"}', value: 1}]
    alert_rule_test:
      - {eval_time: 9m, alertname: ConsumerMissedMessages}
      - alertname: ConsumerMissedMessages
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, topic: t, partition: "0", consumergroup: stands}
            exp_annotations:
              summary: Unread messages of consumer group stands have expired in t-0, within the offsets 7 to 4999999
              action: "Lengthen the stream's retention, or more will expire. `messaging health` names all such offsets; a backup may still have the messages"
              runbook: docs/runbooks/consumers.md#unread-messages-have-expired
          - exp_labels: {severity: warning, topic: t, partition: "0", consumergroup: 'jumps \"'}
            exp_annotations:
              summary: 'Unread messages of consumer group jumps \" have expired in t-0, within the offsets 1000038 to 4999999'
              action: "Lengthen the stream's retention, or more will expire. `messaging health` names all such offsets; a backup may still have the messages"
              runbook: docs/runbooks/consumers.md#unread-messages-have-expired
  - name: an earlier release has brought back dead letters, and more arrive
    interval: 15s
    input_series:
      - {series: 'limit:lag_seconds', values: "300x240"}
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x240"}
      - {series: 'kafka_topic_partition_current_offset{topic="busy.dlq.poison", partition="0"}', values: "40x40 41+1x40 81x160"}
      - {series: 'kafka_consumergroup_lag{consumergroup="messaging-replay.busy.dlq.poison", topic="busy.dlq.poison", partition="0"}', values: "0x40 1+1x40 41x160"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="messaging-replay.busy.dlq.poison", topic="busy.dlq.poison", partition="0"}', values: "40x240"}
      - {series: 'kafka_consumergroup_lag{consumergroup="messaging-restore", topic="busy.dlq.poison", partition="0"}', values: "0x40 1+1x40 41x160"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="messaging-restore", topic="busy.dlq.poison", partition="0"}', values: "40x240"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"Consumer.+", alertstate="firing"}
        eval_time: 20m
        exp_samples: []
      - expr: ALERTS{alertname=~"Consumer.+", alertstate="firing"}
        eval_time: 50m
        exp_samples: []
  - name: the end of a transaction is the last that a quiet stream has, and then two messages come that nobody reads
    interval: 15s
    input_series:
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x300"}
      - {series: 'kafka_consumergroup_lag{consumergroup="billing", topic="payments", partition="0"}', values: "0x20 1x180 3x100"}
      - {series: 'kafka_consumergroup_lag{consumergroup="billing", topic="payments", partition="1"}', values: "0x20 1x280"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="billing", topic="payments", partition="0"}', values: "100x20 140x280"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="billing", topic="payments", partition="1"}', values: "100x20 140x280"}
    promql_expr_test:
      - expr: ALERTS{alertname="ConsumerStalled", alertstate="firing"}
        eval_time: 50m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname="ConsumerStalled", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="ConsumerStalled"}', value: 1}
  - name: the disk fills up
    interval: 15s
    input_series:
      - {series: 'limit:free_disk_percent', values: "15x60"}
      - {series: 'node_filesystem_size_bytes{mountpoint="/etc/hosts"}', values: "1000x60"}
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts"}', values: "200x10 120x60"}
    alert_rule_test:
      - {eval_time: 3m, alertname: DiskNearlyFull}
      - eval_time: 9m
        alertname: DiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, mountpoint: /etc/hosts}
            exp_annotations:
              summary: 12.0 % of the disk is free. A broker without disk space stops
              action: "`messaging health` names the topic and the client that write most. Stop a runaway producer, or enlarge the disk"
              runbook: docs/runbooks/disks.md#a-disk-is-full
  - name: a flood fills one disk from minute 40 to 50; others get one large file, fill slowly, or are held level by retention
    interval: 15s
    input_series:
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="flood", folder="/mnt/kafka"}', values: "20000x159 20000-250x40 10000x40"}
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="file"}', values: "20000-1x159 9840-1x80"}
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="slow"}', values: "20000-10x240"}
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="level"}', values: "20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19 20000-50x19"}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname=~"DiskFillsUp", alertstate="firing"}[40m]))
        eval_time: 1h
        exp_samples: [{labels: '{instance="flood"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname=~"DiskFillsUp", alertstate="firing"})
        eval_time: 47m
        exp_samples: [{labels: '{instance="flood"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname=~"DiskFillsUp", alertstate="firing"})
        eval_time: 55m
        exp_samples: []
    alert_rule_test:
      - eval_time: 48m
        alertname: DiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, mountpoint: /etc/hosts, instance: flood, folder: /mnt/kafka, resource: space}
            exp_annotations:
              summary: At the present rate, /mnt/kafka runs out of space in 12m 0s
              action: "`messaging health` and the dashboard Streams name the topic and the client that write most. Stop a runaway producer first"
              runbook: docs/runbooks/disks.md#a-disk-is-full
  - name: inodes run out and stay so, beside a file system that does not count them
    interval: 15s
    input_series:
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="leak"}', values: "20000x120"}
      - {series: 'node_filesystem_files{mountpoint="/etc/hosts", instance="leak"}', values: "8000x120"}
      - {series: 'node_filesystem_files_free{mountpoint="/etc/hosts", instance="leak"}', values: "6000-100x60 0x60"}
      - {series: 'node_filesystem_files{mountpoint="/etc/hosts", instance="btrfs"}', values: "0x120"}
      - {series: 'node_filesystem_files_free{mountpoint="/etc/hosts", instance="btrfs"}', values: "0x120"}
    promql_expr_test:
      - expr: count by (alertname, instance, resource) (ALERTS{alertname=~"Disk.+", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DiskFillsUp", instance="leak", resource="inodes"}', value: 1}]
      - expr: count by (alertname, instance, resource) (ALERTS{alertname=~"Disk.+", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="DiskNearlyOutOfInodes", instance="leak"}', value: 1}]
  - name: the disk guard holds producers back, is down meanwhile, releases them, holds them again, and is switched off
    interval: 1m
    input_series:
      - {series: 'up{job="disk-guard", instance="g"}', values: "1x9 0x9 1x19 stale"}
      - {series: 'messaging_disk_guard_holds{job="disk-guard", instance="g"}', values: "0x4 1x4 stale _x9 0x9 1x9 stale"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname=~"ProducersHeldBack", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname=~"ProducersHeldBack", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{instance="g"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname=~"ProducersHeldBack", alertstate="firing"})
        eval_time: 19m
        exp_samples: [{labels: '{instance="g"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname=~"ProducersHeldBack", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname=~"ProducersHeldBack", alertstate="firing"})
        eval_time: 45m
        exp_samples: []
  - name: the disk guard cannot check while Kafka is down from minute 5 to 20, and from minute 30 for another reason
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount", instance="kafka-1"}', values: "1x4 stale _x14 1x30"}
      - {series: 'messaging_disk_guard_last_check_timestamp_seconds{job="disk-guard", instance="g"}', values: "0+60x4 240x16 1320+60x8 1800x20"}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname=~"DiskGuardFails", alertstate="firing"}[34m]))
        eval_time: 34m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname=~"DiskGuardFails", alertstate="firing"})
        eval_time: 36m
        exp_samples: [{labels: '{instance="g"}', value: 1}]
  - name: the disk guard cannot check without a controller, and a disk is low from minute 10
    interval: 1m
    input_series:
      - {series: 'messaging_disk_guard_last_check_timestamp_seconds{job="disk-guard", instance="g"}', values: "0x20"}
      - {series: 'node_filesystem_avail_bytes{mountpoint="/etc/hosts", instance="a"}', values: "50x9 4x10"}
      - {series: 'node_filesystem_size_bytes{mountpoint="/etc/hosts", instance="a"}', values: "100x20"}
      - {series: 'limit:free_disk_percent', values: "15x20"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname=~"DiskGuardFails"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname=~"DiskGuardFails", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{instance="g"}', value: 1}]
  - name: the clock of Prometheus' own host is two hours behind, and another host answers slowly
    interval: 1m
    input_series:
      - {series: 'node_time_seconds{job="host", instance="own"}', values: "0+60x20"}
      - {series: 'up{job="host", instance="own"}', values: "1x20"}
      - {series: 'node_time_seconds{job="host", instance="second"}', values: "7200+60x20"}
      - {series: 'up{job="host", instance="second"}', values: "1x20"}
      - {series: 'node_time_seconds{job="host", instance="slow"}', values: "7209+60x20"}
      - {series: 'up{job="host", instance="slow"}', values: "1x20"}
    promql_expr_test:
      - expr: count by (instance) (count_over_time(ALERTS{alertname=~"ClocksDiffer", alertstate="firing"}[20m]))
        eval_time: 20m
        exp_samples: [{labels: '{instance="own"}', value: 1}]
  - name: the clocks of a broker and a controller jump at minute 10; two other nodes only get no metadata any more
    interval: 1m
    input_series:
      - {series: 'node_time_seconds{job="host", instance="host"}', values: "0+60x20"}
      - {series: 'up{job="host", instance="host"}', values: "1x20"}
      - {series: 'up{job="kafka", instance="broker"}', values: "1x20"}
      - {series: 'kafka_server_broker_metadata_metrics_last_applied_record_timestamp{job="kafka", instance="broker"}', values: "0+60000x20"}
      - {series: 'kafka_server_broker_metadata_metrics_last_applied_record_lag_ms{job="kafka", instance="broker"}', values: "200x9 172800000x10"}
      - {series: 'up{job="kafka", instance="controller"}', values: "1x20"}
      - {series: 'kafka_controller_kafkacontroller_value{job="kafka", instance="controller", name="LastAppliedRecordTimestamp"}', values: "0+60000x20"}
      - {series: 'kafka_controller_kafkacontroller_value{job="kafka", instance="controller", name="LastAppliedRecordLagMs"}', values: "200x9 -7200000x10"}
      - {series: 'up{job="kafka", instance="cut-off-broker"}', values: "1x20"}
      - {series: 'kafka_server_broker_metadata_metrics_last_applied_record_timestamp{job="kafka", instance="cut-off-broker"}', values: "0x20"}
      - {series: 'kafka_server_broker_metadata_metrics_last_applied_record_lag_ms{job="kafka", instance="cut-off-broker"}', values: "0+60000x20"}
      - {series: 'up{job="kafka", instance="cut-off-controller"}', values: "1x20"}
      - {series: 'kafka_controller_kafkacontroller_value{job="kafka", instance="cut-off-controller", name="LastAppliedRecordTimestamp"}', values: "0x20"}
      - {series: 'kafka_controller_kafkacontroller_value{job="kafka", instance="cut-off-controller", name="LastAppliedRecordLagMs"}', values: "0+60000x20"}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname=~"ClocksDiffer", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname=~"ClocksDiffer", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="broker"}', value: 1}, {labels: '{instance="controller"}', value: 1}]
  - name: a certificate comes near its end
    interval: 1m
    input_series:
      - {series: 'messaging_certificate_end_seconds{holder="kafka-1-clients"}', values: "1815000x30"}
    alert_rule_test:
      - {eval_time: 5m, alertname: CertificateEnds}
      - eval_time: 15m
        alertname: CertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, holder: kafka-1-clients}
            exp_annotations:
              summary: The certificate kafka-1-clients expires in 21.0 days
              action: "`pulumi up` renews it. Replace a certificate of your own in its file first"
              runbook: docs/runbooks/access.md#a-certificate-expires-or-has-expired
  - name: a certificate authority comes near its end, and two hosts report it
    interval: 1m
    input_series:
      - {series: 'messaging_certificate_authority_end_seconds{authority="first", instance="a"}', values: "7776600x30"}
      - {series: 'messaging_certificate_authority_end_seconds{authority="first", instance="b"}', values: "7776600x30"}
    alert_rule_test:
      - {eval_time: 5m, alertname: CertificateAuthorityEnds}
      - eval_time: 15m
        alertname: CertificateAuthorityEnds
        exp_alerts:
          - exp_labels: {severity: warning, authority: first}
            exp_annotations:
              summary: The certificate authority first expires in 90 days
              action: No update renews it. Replace it as the runbook says
              runbook: docs/runbooks/access.md#a-certificate-authority-expires
  - name: a certificate has expired
    interval: 1m
    input_series:
      - {series: 'messaging_certificate_end_seconds{holder="given"}', values: "60x10"}
    alert_rule_test:
      - eval_time: 5m
        alertname: CertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, holder: given}
            exp_annotations:
              summary: The certificate given has expired
              action: "`pulumi up` renews it. Replace a certificate of your own in its file first"
              runbook: docs/runbooks/access.md#a-certificate-expires-or-has-expired
  - name: the backup makes its first point, stands still from minute 20 to 40, and catches up
    interval: 1m
    input_series:
      - {series: 'up{job="backup", instance="b"}', values: "1x60"}
      - {series: 'messaging_backup_behind_limit_seconds{job="backup", instance="b"}', values: "600x60"}
      - {series: 'messaging_backup_complete_timestamp_seconds{job="backup", instance="b"}', values: "0x4 300+60x15 1200x19 2460+60x19"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 29m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 33m
        exp_samples: [{labels: '{alertname="BackupBehind"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 43m
        exp_samples: []
  - name: the backup service is down from minute 10, and comes back without its store
    interval: 1m
    input_series:
      - {series: 'up{job="backup", instance="b"}', values: "1x10 0x14 1x30"}
      - {series: 'messaging_backup_behind_limit_seconds{job="backup", instance="b"}', values: "600x10 stale _x14 600x30"}
      - {series: 'messaging_backup_complete_timestamp_seconds{job="backup", instance="b"}', values: "1+60x10 stale _x14 0x30"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 18m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 24m
        exp_samples: [{labels: '{alertname="BackupBehind"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 27m
        exp_samples: [{labels: '{alertname="BackupBehind"}', value: 1}]
  - name: the backup service never answers, and is switched off after 20 minutes
    interval: 1m
    input_series:
      - {series: 'up{job="backup", instance="b"}', values: "0x20 stale"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{alertname="BackupBehind"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 23m
        exp_samples: []
  - name: the backup cannot read schemas, then finds a gap, then damage
    interval: 1m
    input_series:
      - {series: 'up{job="backup", instance="b"}', values: "1x60"}
      - {series: 'messaging_backup_behind_limit_seconds{job="backup", instance="b"}', values: "600x60"}
      - {series: 'messaging_backup_complete_timestamp_seconds{job="backup", instance="b"}', values: "1+60x60"}
      - {series: 'messaging_backup_last_point_timestamp_seconds{job="backup", instance="b"}', values: "1+60x60"}
      - {series: 'messaging_backup_schemas_timestamp_seconds{job="backup", instance="b"}', values: "1x20 1261+60x39"}
      - {series: 'messaging_backup_gaps{job="backup", instance="b"}', values: "0x30 1x9 0x20"}
      - {series: 'messaging_backup_damaged{job="backup", instance="b"}', values: "0x50 2x9"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 19m
        exp_samples: [{labels: '{alertname="BackupSchemasBehind"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{alertname="BackupGap"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 55m
        exp_samples: [{labels: '{alertname="BackupDamaged"}', value: 1}]
  - name: the backup stands at a damaged batch until the replica is rebuilt
    interval: 1m
    input_series:
      - {series: 'messaging_backup_damaged_partitions{job="backup", instance="b"}', values: "0x4 1x4 0x5"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="BackupStoppedAtDamage"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Backup.+", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: a retired site stops calling the dead man's switch, also when its backup service ends
    interval: 1m
    input_series:
      - {series: 'messaging_backup_retired{job="backup", instance="b"}', values: "0x4 1x4 stale"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"SiteRetired|Watchdog", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="Watchdog"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"SiteRetired|Watchdog", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="SiteRetired"}', value: 1}]

  - name: a bridge that connects again at once is no alert, but one that stays away or falls behind is
    interval: 1m
    input_series:
      - {series: 'messaging_bridge_connected{job="bridge", instance="b"}', values: "1x4 0 1x4 0x4 1x20"}
      - {series: 'messaging_bridge_behind_seconds{job="bridge", instance="b"}', values: "0x20 60+60x10"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{alertname="BridgeDisconnected"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 28m
        exp_samples: [{labels: '{alertname="BridgeBehind"}', value: 1}]

  - name: a possible loss is an alert for an hour, and a short session for as long as it is granted
    interval: 1m
    input_series:
      - {series: 'messaging_bridge_last_loss_timestamp_seconds{job="bridge", cause="session_lost"}', values: "0x9 600x80"}
      - {series: 'messaging_bridge_session_asked_seconds{job="bridge"}', values: "86400x90"}
      - {series: 'messaging_bridge_session_granted_seconds{job="bridge"}', values: "86400x74 3600x15"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 65m
        exp_samples: [{labels: '{alertname="BridgePossibleLoss"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Bridge.+", alertstate="firing"})
        eval_time: 80m
        exp_samples: [{labels: '{alertname="BridgeShortSession"}', value: 1}]

  - name: the MQTT broker is down, blocks devices or drops messages, and a short restart is no alert
    interval: 1m
    input_series:
      - {series: 'up{job="mqtt", instance="rabbitmq"}', values: "1 0 1 1 0x8 1x40"}
      - {series: 'rabbitmq_alarms_memory_used_watermark{job="mqtt", instance="rabbitmq"}', values: "0x19 1x4 0x25"}
      - {series: 'rabbitmq_alarms_free_disk_space_watermark{job="mqtt", instance="rabbitmq"}', values: "0x19 1x9 0x20"}
      - {series: 'rabbitmq_global_messages_unroutable_dropped_total{job="mqtt", instance="rabbitmq"}', values: "0x39 3x10"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname=~"Mqtt.+", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname=~"Mqtt.+|MonitoringBlind", alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="MqttBrokerDown"}', value: 1}]
      - expr: count by (resource) (ALERTS{alertname=~"Mqtt.+", alertstate="firing"})
        eval_time: 23m
        exp_samples: [{labels: '{resource="memory"}', value: 1}, {labels: '{resource="disk"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Mqtt.+", alertstate="firing"})
        eval_time: 41m
        exp_samples: [{labels: '{alertname="MqttBrokerDropsMessages"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertname=~"Mqtt.+", alertstate="firing"})
        eval_time: 48m
        exp_samples: []

  - name: a broker that is down in several backends and load balancers is one alert
    interval: 1m
    input_series:
      - {series: 'haproxy_server_status{instance="a", proxy="brokers-inside", server="kafka-2", state="DOWN"}', values: "1x5"}
      - {series: 'haproxy_server_status{instance="a", proxy="brokers-outside", server="kafka-2", state="DOWN"}', values: "1x5"}
      - {series: 'haproxy_server_status{instance="b", proxy="brokers-outside", server="kafka-2", state="DOWN"}', values: "0x5"}
      - {series: 'haproxy_server_status{instance="a", proxy="brokers-outside", server="kafka-3", state="DOWN"}', values: "0x5"}
    promql_expr_test:
      - expr: count by (server) (ALERTS{alertname="LoadBalancerServerDown", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{server="kafka-2"}', value: 1}]
  - name: topics that cannot lose a broker, beside a sound one, a short-lived one and one that gets replicas
    interval: 1m
    input_series:
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="sound"}', values: "2x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="sound"}', values: "3x30"}
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="careless"}', values: "1x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="careless"}', values: "3x30"}
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="pair"}', values: "1x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="pair"}', values: "2x30"}
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="strict"}', values: "3x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="strict"}', values: "3x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="hidden"}', values: "2x30"}
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="brief"}', values: "1x4 stale"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="brief"}', values: "1x4 stale"}
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="moved"}', values: "2x30"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="moved"}', values: "1x12 4x3 3x13"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname=~"Topic.*", alertstate="firing"}', eval_time: 9m}
      - expr: ALERTS{alertname=~"Topic.*", alertstate="firing"}
        eval_time: 14m
        exp_samples:
          - labels: 'ALERTS{alertname="TopicMinIsrTooLow", alertstate="firing", severity="warning", topic="careless"}'
            value: 1
          - labels: 'ALERTS{alertname="TopicMinIsrTooLow", alertstate="firing", severity="warning", topic="pair"}'
            value: 1
          - labels: 'ALERTS{alertname="TopicTooFewReplicas", alertstate="firing", severity="warning", topic="pair"}'
            value: 1
          - labels: 'ALERTS{alertname="TopicTooFewReplicas", alertstate="firing", severity="warning", topic="strict"}'
            value: 1
          - labels: 'ALERTS{alertname="TopicTooFewReplicas", alertstate="firing", severity="warning", topic="hidden"}'
            value: 1
  - name: the alerts on a weak topic outlast a restart of the canary
    interval: 1m
    input_series:
      - {series: 'messaging_canary_topic_min_insync_replicas{job="canary", instance="c", topic="solo"}', values: "1x11 stale 1x5"}
      - {series: 'messaging_canary_topic_replicas{job="canary", instance="c", topic="solo"}', values: "1x11 stale 1x5"}
    alert_rule_test:
      - eval_time: 14m
        alertname: TopicMinIsrTooLow
        exp_alerts:
          - exp_labels: {severity: warning, topic: solo}
            exp_annotations:
              summary: "The topic solo has min.insync.replicas 1: the loss of one broker can lose acknowledged messages"
              action: "`messaging health` says how to raise it without stopping the topic's producers"
              runbook: docs/runbooks/partitions.md#a-topic-cannot-lose-a-broker
      - eval_time: 14m
        alertname: TopicTooFewReplicas
        exp_alerts:
          - exp_labels: {severity: warning, topic: solo}
            exp_annotations:
              summary: "The topic solo has replication factor 1: it cannot take safe writes while a broker is down"
              action: "`messaging health` says how to give it a spare replica"
              runbook: docs/runbooks/partitions.md#a-topic-cannot-lose-a-broker

  - name: "dashboards: the first burst of a new topic or group counts, but not a series that was there or comes back"
    interval: 15s
    input_series:
      - {series: 'kafka_brokers', values: "1x60"}
      - {series: 'up{job="kafka", instance="kafka-1"}', values: "1x60"}
      - {series: 'kafka_topic_partitions{topic="old"}', values: "1x60"}
      - {series: 'kafka_topic_partitions{topic="new"}', values: "_x39 1x20"}
      - {series: 'kafka_topic_partition_current_offset{topic="old", partition="0"}', values: "9000+30x60"}
      - {series: 'kafka_topic_partition_current_offset{topic="old", partition="1"}', values: "9000x4 stale _x33 9000x20"}
      - {series: 'kafka_topic_partition_current_offset{topic="new", partition="0"}', values: "_x39 600x20"}
      - {series: 'kafka_topic_partition_oldest_offset{topic="old", partition="0"}', values: "8700x60"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="new", topic="old", partition="0"}', values: "_x39 9000x20"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="back", topic="old", partition="0"}', values: "9000x4 stale _x33 9000x20"}
      - {series: 'kafka_consumergroup_current_offset{consumergroup="messaging-replay.old", topic="old", partition="0"}', values: "_x39 9000x20"}
      - {series: 'kafka_consumergroup_lag_sum{consumergroup="messaging-replay.old", topic="old"}', values: "5x60"}
      - {series: 'kafka_server_topic_bytes_in_total{job="kafka", instance="kafka-1", topic="new"}', values: "_x39 6000x20"}
    promql_expr_test:
      - expr: 'avg_over_time(topic:messages_in:rate[60s])'
        eval_time: 10m40s
        exp_samples:
          - {labels: '{topic="old"}', value: 2}
          - {labels: '{topic="new"}', value: 10}
      - expr: 'avg_over_time(topic:messages_in:rate[60s])'
        eval_time: 12m10s
        exp_samples:
          - {labels: '{topic="old"}', value: 2}
          - {labels: '{topic="new"}', value: 0}
      - expr: 'avg_over_time(topic:messages_in:rate[60s])'
        eval_time: 40s
        exp_samples:
          - {labels: '{topic="old"}', value: 2}
      - expr: 'avg_over_time(group:messages_consumed:rate[60s])'
        eval_time: 10m40s
        exp_samples:
          - {labels: '{consumergroup="new", topic="old"}', value: 5}
          - {labels: '{consumergroup="back", topic="old"}', value: 0}
      - expr: 'topk(10, avg_over_time(topic:bytes_in:rate[60s]))'
        eval_time: 10m40s
        exp_samples:
          - {labels: '{topic="new"}', value: 100}
      - expr: 'max by (consumergroup, topic) (max_over_time(kafka_consumergroup_lag_sum{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"}[60s]))'
        eval_time: 10m40s
        exp_samples: []

  - name: "dashboards: an alert from before a restart of Prometheus is not counted"
    interval: 15s
    input_series:
      - {series: 'ALERTS{alertname="Old", alertstate="firing", severity="warning"}', values: "1x4"}
      - {series: 'up{job="kafka", instance="kafka-1"}', values: "1x8"}
      - {series: 'kafka_controller_kafkacontroller_value{name="ActiveControllerCount"}', values: "1x8"}
    promql_expr_test:
      - expr: 'count(timestamp(ALERTS{alertstate="firing", severity!="none"}) > time() - 30) or 0 * count(timestamp(ALERTS{alertname="Watchdog"}) > time() - 30)'
        eval_time: 1m
        exp_samples:
          - {labels: '{}', value: 1}
      - expr: 'count(timestamp(ALERTS{alertstate="firing", severity!="none"}) > time() - 30) or 0 * count(timestamp(ALERTS{alertname="Watchdog"}) > time() - 30)'
        eval_time: 2m
        exp_samples:
          - {labels: '{}', value: 0}

  - name: the lag of a replay's group is not missed once its queue is deleted
    interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_members{consumergroup="messaging-replay.t.dlq"}', values: "0x30"}
      - {series: 'kafka_consumergroup_lag_sum{consumergroup="messaging-replay.t.dlq", topic="t.dlq"}', values: "0x16 stale"}
    alert_rule_test:
      - {eval_time: 25m, alertname: LagUnknown}
