# Each alert has a summary, an action and a runbook; the program adds `runbook_url` and `--stack`. The `for` times are
# long enough for a rolling restart. A stack's thresholds are the series that begin with `limit:`.
# Applications choose the names of groups, which can hold anything. So labels and summaries get escapes for control
# characters, and a command has GROUP in place of a name that a shell would not take as one plain word.
groups:
  - name: kafka
    rules:
      - alert: KafkaBrokerDown
        expr: up{job="kafka"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "`messaging health` says why; `messaging repair` starts a node that was stopped"
          runbook: docs/runbooks/brokers.md#a-broker-failed
      - alert: KafkaBrokerRestarts
        # Each start may answer for a moment, so that KafkaBrokerDown never fires. A start by an update
        # changes the node's revision, and does not count. Without the node exporter, every start counts.
        expr: >-
          (changes(process_start_time_seconds{job="kafka"}[10m]) - on (instance) group_left ()
          label_replace(max by (node) (changes(messaging_node_revision[10m])), "instance", "$1", "node", "(.+)")
          or changes(process_start_time_seconds{job="kafka"}[10m])) >= 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 10 minutes"
          action: "`messaging health` says why, and `messaging logs {{ $labels.instance }}` has the error"
          runbook: docs/runbooks/brokers.md#a-broker-is-in-a-crash-loop
      - alert: KafkaNoActiveController
        # Without one, nobody counts partitions without a leader: this alone speaks then.
        expr: >-
          sum(kafka_controller_kafkacontroller_value{name="ActiveControllerCount"}) != 1
          or absent(kafka_controller_kafkacontroller_value{name="ActiveControllerCount"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no active controller: topics, settings and partition leaders cannot change"
          action: "`messaging repair` starts the stopped controllers. Do not restart a running broker"
          runbook: docs/runbooks/brokers.md#most-controllers-are-down
      - alert: KafkaOfflinePartitions
        expr: max(kafka_controller_kafkacontroller_value{name="OfflinePartitionsCount"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are offline: they have no leader, so nobody can write or read them"
          action: "`messaging health` names the brokers that are down; `messaging repair` starts them"
          runbook: docs/runbooks/partitions.md#a-partition-has-no-leader
      - alert: KafkaUnderMinIsr
        expr: sum(kafka_server_replicamanager_value{name="UnderMinIsrPartitionCount"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have fewer in-sync replicas than min.insync.replicas: writes with acks=all fail"
          action: "`messaging repair` starts the brokers that are down. Stop no other broker"
          runbook: docs/runbooks/partitions.md#too-few-in-sync-replicas
      - alert: KafkaUnderReplicated
        expr: sum(kafka_server_replicamanager_value{name="UnderReplicatedPartitions"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          action: "`messaging tool kafka-topics -- --describe --under-replicated-partitions` shows which follower is out of sync"
          runbook: docs/runbooks/partitions.md#partitions-are-under-replicated
      - alert: KafkaFencedBroker
        expr: max(kafka_controller_kafkacontroller_value{name="FencedBrokerCount"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are fenced: they run, but serve no clients"
          action: "`messaging health` names them; `messaging repair` restarts them if that is safe"
          runbook: docs/runbooks/brokers.md#a-broker-runs-but-is-out-of-the-cluster
      - alert: KafkaUncleanElection
        # After a crash of all brokers, the elections can come before the first scrape, so no increase is seen.
        expr: >-
          increase(kafka_controller_controllerstats_count{name="UncleanLeaderElectionsPerSec"}[10m]) > 0
          or (kafka_controller_controllerstats_count{name="UncleanLeaderElectionsPerSec"} > 0
          and on (instance) time() - process_start_time_seconds{job="kafka"} < 600)
        labels: {severity: critical}
        annotations:
          summary: "A replica that may lack acknowledged messages became leader (unclean election). Kafka also does that by itself after all brokers have crashed"
          action: "Search `messaging logs --since 1h` for 'below high watermark': each such line names a partition that lost messages"
          runbook: docs/runbooks/disks.md#messages-may-be-lost
      - alert: KafkaOfflineLogDirectory
        expr: kafka_log_logmanager_value{name="OfflineLogDirectoryCount"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has an offline log directory: it cannot use its disk"
          action: Check the disk of the Docker host before you restart the broker
          runbook: docs/runbooks/disks.md#a-log-directory-is-offline
      - alert: KafkaMetadataErrors
        expr: >-
          kafka_controller_kafkacontroller_value{name="MetadataErrorCount"} > 0
          or kafka_server_broker_metadata_metrics_metadata_apply_error_count > 0
          or kafka_server_broker_metadata_metrics_metadata_load_error_count > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot apply the cluster's metadata"
          action: "Read `messaging logs {{ $labels.instance }}`. If no other node is at fault, run `messaging restart {{ $labels.instance }}`"
          runbook: docs/runbooks/brokers.md#a-node-cannot-apply-metadata
      - alert: KafkaBusy
        expr: min_over_time(kafka_network_requestchannel_value{name="RequestQueueSize"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The request queue of {{ $labels.instance }} is never empty: the broker is overloaded"
          action: "`messaging rebalance` spreads partition leaders; else give brokers more CPU"
          runbook: docs/runbooks/brokers.md#a-broker-is-busy
      - alert: KafkaSlowSync
        # Kafka syncs a log and its two indexes for each batch: this is 10 ms for each.
        expr: kafka_log_logflushstats_50thpercentile > 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} needs {{ $value | printf "%.0f" }} ms to sync a batch to its disk, and producers wait for that'
          action: "`messaging self-test` measures the disk. Stop other programs that use it, or move the data to a faster one"
          runbook: docs/runbooks/brokers.md#a-disk-syncs-slowly
      - alert: KafkaMetricsIncomplete
        expr: jmx_scrape_error == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Metrics of {{ $labels.instance }} are incomplete, so alerts that depend on them cannot fire"
          action: "`messaging logs {{ $labels.instance }}` says what its JMX agent could not read"
          runbook: docs/runbooks/services.md#monitoring-is-blind

  - name: canary
    rules:
      - alert: CanaryFails
        expr: messaging_canary_silence_seconds > 120 unless on () messaging_canary_denied == 1
        labels: {severity: critical}
        annotations:
          summary: "No probe has come back through partition {{ $labels.partition }} of the canary for {{ $value | humanizeDuration }}"
          action: "`messaging health` names the broker at fault; the canary's log has Kafka's error"
          runbook: docs/runbooks/services.md#the-canary-fails
      - alert: CanaryLostProbes
        expr: sum by (partition) (increase(messaging_canary_lost_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Kafka acknowledged probes in partition {{ $labels.partition }} of the canary, and no longer has them"
          action: Other topics on its brokers may have lost acknowledged messages, too
          runbook: docs/runbooks/disks.md#messages-may-be-lost
      - alert: CanaryIdle
        expr: messaging_canary_partitions == 0 or messaging_canary_denied == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The canary cannot find or may not use its topic, so it probes no broker
          action: "Its log says why; `pulumi up --refresh` restores the topic and its rights"
          runbook: docs/runbooks/services.md#the-canary-fails

  # Only production has this group. The canary measures every topic, whoever made it. A reassignment only adds
  # to a partition's replicas until it ends. The last value counts for a while, because the canary may restart.
  - name: durability
    rules:
      - alert: TopicMinIsrTooLow
        expr: max by (topic) (last_over_time(messaging_canary_topic_min_insync_replicas[3m])) < 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The topic {{ $labels.topic }} has min.insync.replicas {{ $value }}: the loss of one broker can lose acknowledged messages"
          action: "`messaging health` says how to raise it without stopping the topic's producers"
          runbook: docs/runbooks/partitions.md#a-topic-cannot-lose-a-broker
      - alert: TopicTooFewReplicas
        expr: >-
          max by (topic) (last_over_time(messaging_canary_topic_replicas[3m])) < 3
          or max by (topic) (last_over_time(messaging_canary_topic_replicas[3m]))
          <= max by (topic) (last_over_time(messaging_canary_topic_min_insync_replicas[3m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The topic {{ $labels.topic }} has replication factor {{ $value }}: it cannot take safe writes while a broker is down"
          action: "`messaging health` says how to give it a spare replica"
          runbook: docs/runbooks/partitions.md#a-topic-cannot-lose-a-broker

  # A look back over days reads every sample on the way, so it gets a series with few. A sample counts for 5 minutes.
  - name: sparse
    interval: 4m
    rules:
      - record: partition:end_offset:sparse
        expr: max by (topic, partition) (kafka_topic_partition_current_offset{topic!~"_.+"})

  # Rates for the dashboards. `rate()` needs two samples, so it misses all that a series has when it first appears:
  # the first burst of a new topic or group. A series counts as new only if its exporter answered before it appeared.
  - name: rates
    interval: 30s
    rules:
      - record: topic:messages_in:rate
        expr: >-
          sum by (topic) (
            kafka_topic_partition_current_offset{topic!~"_.+|.+[.]dlq.*|dlq[.].+"}
            - last_over_time(kafka_topic_partition_current_offset[5m] offset 30s) >= 0
            or kafka_topic_partition_current_offset{topic!~"_.+|.+[.]dlq.*|dlq[.].+"}
            unless on (topic) kafka_topic_partitions offset 30s
            and on () kafka_brokers offset 30s > 0
          ) / 30
      - record: group:messages_consumed:rate
        # Nothing says where a new group began, so it counts from the start of the partition. A group's offsets are
        # missing while its coordinator moves or loads them. The usual exporter has -1 for no offset.
        expr: >-
          sum by (consumergroup, topic) (
            kafka_consumergroup_current_offset{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"}
            - (last_over_time(kafka_consumergroup_current_offset[5m] offset 30s) >= 0) >= 0
            or kafka_consumergroup_current_offset{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"}
            - on (topic, partition) group_left () max by (topic, partition) (kafka_topic_partition_oldest_offset) >= 0
            unless on (consumergroup, topic, partition) last_over_time(kafka_consumergroup_current_offset[1h] offset 30s) >= 0
            and on () kafka_brokers offset 1m > 0
          ) / 30
      - record: topic:bytes_in:rate
        # A broker makes this counter at its first write to the topic.
        expr: >-
          sum by (topic) (
            kafka_server_topic_bytes_in_total - last_over_time(kafka_server_topic_bytes_in_total[5m] offset 30s) >= 0
            or kafka_server_topic_bytes_in_total and on (job, instance) up offset 30s == 1
          ) / 30

  # Consumer lag as a time: the age of a group's oldest unread message. It needs only offsets, which every exporter has.
  - name: lag
    interval: 30s
    rules:
      - record: group:committed_offset:lagging
        # The groups and partitions that count, as in ConsumerStalled. The usual exporter has -1 for no offset.
        expr: >-
          max by (consumergroup, topic, partition) (
            kafka_consumergroup_current_offset{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended)"} >= 0
            and kafka_consumergroup_lag > 1
          )
      - record: group:unread_offset:second
        # The first one may be the end of an old transaction. What retention has deleted does not count.
        expr: >-
          1 + (max by (topic, partition) (kafka_topic_partition_oldest_offset)
          > on (topic, partition) group_right () group:committed_offset:lagging
          or group:committed_offset:lagging)
      - record: group:lag:seconds
        # Counts the past moments at which the partition already had that offset, in longer steps the further it looks
        # back, so it rounds down. Offsets beyond today's end are those of a deleted topic of the same name.
        expr: >-
          max by (consumergroup, topic) (
            3600 * (count_over_time((
              partition:end_offset:sparse <= max by (topic, partition) (kafka_topic_partition_current_offset @ end())
              > on (topic, partition) group_right () group:unread_offset:second @ end()
            )[7d:1h]) - 1) > 6 * 3600
            or 300 * (count_over_time((
              max by (topic, partition) (kafka_topic_partition_current_offset <= kafka_topic_partition_current_offset @ end())
              > on (topic, partition) group_right () group:unread_offset:second @ end()
            )[6h:5m]) - 1) > 30 * 60
            or 30 * (count_over_time((
              max by (topic, partition) (kafka_topic_partition_current_offset <= kafka_topic_partition_current_offset @ end())
              > on (topic, partition) group_right () group:unread_offset:second @ end()
            )[30m:30s]) - 1)
          )
          or 0 * count by (consumergroup, topic) (kafka_consumergroup_lag{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended)"})

  - name: streams
    rules:
      - alert: TopicMissing
        # Silent while the exporter sees no broker, or partitions are offline: other alerts say that.
        expr: >-
          max by (topic) (messaging_topic_declared)
          unless on (topic) kafka_topic_partitions
          and on () kafka_brokers > 0
          unless on () kafka_controller_kafkacontroller_value{name="OfflinePartitionsCount"} > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The stack's topic {{ $labels.topic }} is missing in Kafka: every write to it fails"
          action: "Do not create it yet. `messaging health` says how to restore it"
          runbook: docs/restore.md#a-topic-was-deleted
      - alert: ConsumerStalled
        # Groups of these names say how far replays and restores are: nobody reads with them. The end of a
        # transaction takes an offset behind which many clients never go: one a partition counts as none.
        expr: >-
          sum by (consumergroup, topic) (kafka_consumergroup_lag{topic!~"_.+", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended)"} > 1)
          and sum by (consumergroup, topic) (delta(kafka_consumergroup_current_offset[10m])) == 0
        for: 5m
        labels: &of-group
          severity: warning
          consumergroup: '{{ printf "%q" $labels.consumergroup | reReplaceAll "^.|.$" "" }}'
        annotations:
          summary: 'Consumer group {{ printf "%q" $labels.consumergroup | reReplaceAll "^.|.$" "" }} has a lag of {{ $value }} messages in {{ $labels.topic }} and reads none'
          action: '`messaging group describe {{ reReplaceAll "(?s)^-.*|.*[^[:word:].:@/-].*" "GROUP" $labels.consumergroup }}` shows whether its members run, and at which offset they stop'
          runbook: docs/runbooks/consumers.md#a-consumer-does-not-keep-up
      - alert: ConsumerBehind
        expr: group:lag:seconds > scalar(limit:lag_seconds)
        for: 10m
        labels: *of-group
        annotations:
          summary: 'Consumer group {{ printf "%q" $labels.consumergroup | reReplaceAll "^.|.$" "" }} has a lag of {{ $value | humanizeDuration }} in {{ $labels.topic }}'
          action: '`messaging group describe {{ reReplaceAll "(?s)^-.*|.*[^[:word:].:@/-].*" "GROUP" $labels.consumergroup }}` shows its members. If they run, start more, at most one per partition'
          runbook: docs/runbooks/consumers.md#a-consumer-does-not-keep-up
      - record: group:expired_offset:first
        # A group stands before the start of a log, or did so a moment ago: a running consumer jumps ahead between two
        # scrapes. Then its message must have been 5 minutes old, so that a trim does not blame a group that keeps up.
        # One offset may be the end of a transaction. Kafka Streams purges what it has just committed. The usual
        # exporter has -1 for no offset.
        expr: >-
          max by (consumergroup, topic, partition) (
            (kafka_consumergroup_current_offset{topic!~"_.+|.+-repartition", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"} >= 0)
            < on (topic, partition) group_left () max by (topic, partition) (kafka_topic_partition_oldest_offset - 1)
            or (kafka_consumergroup_current_offset{topic!~"_.+|.+-repartition", consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"} offset 30s >= 0)
            < on (topic, partition) group_left () max by (topic, partition) (kafka_topic_partition_oldest_offset - 1)
            < on (topic, partition) group_left () max by (topic, partition) (kafka_topic_partition_current_offset offset 5m - 1)
          )
      - record: group:expired_offset:last
        expr: >-
          0 * group:expired_offset:first
          + on (topic, partition) group_left () max by (topic, partition) (kafka_topic_partition_oldest_offset - 1)
      - alert: ConsumerMissedMessages
        # It lasts an hour after the group has gone on, unless the group's offsets are deleted.
        expr: >-
          min_over_time(group:expired_offset:first[1h])
          and on (consumergroup, topic, partition) last_over_time(kafka_consumergroup_current_offset[5m]) >= 0
        labels: *of-group
        annotations:
          summary: >-
            Unread messages of consumer group {{ printf "%q" $labels.consumergroup | reReplaceAll "^.|.$" "" }} have expired
            in {{ $labels.topic }}-{{ $labels.partition }}, within the offsets {{ printf "%.0f" $value }} to
            {{ range printf "max_over_time(group:expired_offset:last{consumergroup=%q,topic=%q,partition=%q}[1h])"
            $labels.consumergroup $labels.topic $labels.partition | query }}{{ printf "%.0f" .Value }}{{ end }}
          action: "Lengthen the stream's retention, or more will expire. `messaging health` names all such offsets; a backup may still have the messages"
          runbook: docs/runbooks/consumers.md#unread-messages-have-expired
      - alert: LagUnknown
        expr: >-
          kafka_consumergroup_members{consumergroup!~"messaging-(replay[.].+|restore|restore[.]ended|setting[.].+)"}
          and on (consumergroup) (kafka_consumergroup_lag_sum offset 15m)
          unless on (consumergroup) kafka_consumergroup_lag_sum
        for: 5m
        labels: *of-group
        annotations:
          summary: 'The lag of consumer group {{ printf "%q" $labels.consumergroup | reReplaceAll "^.|.$" "" }} is unknown'
          action: '`messaging group describe {{ reReplaceAll "(?s)^-.*|.*[^[:word:].:@/-].*" "GROUP" $labels.consumergroup }}` asks the group''s coordinator'
          runbook: docs/runbooks/services.md#monitoring-is-blind
      - alert: DeadLetters
        # A stream's queue, or the dead letter topic of a share group.
        expr: sum by (topic) (delta(kafka_topic_partition_current_offset{topic=~".+[.]dlq([.].+)?|dlq[.].+"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "New dead letters in {{ $labels.topic }}"
          action: '{{ if match "[.]dlq([.]|$)" $labels.topic }}`messaging dlq show {{ reReplaceAll "[.]dlq([.][^.]+)?$" "" $labels.topic }}` says why consumers could not process them{{ else }}`messaging topic consume {{ $labels.topic }}` shows what a share group could not process{{ end }}'
          runbook: docs/runbooks/consumers.md#dead-letters

  - name: backup
    rules:
      - alert: BackupBehind
        # The newest time of a day: it still counts while the service is down, or reports 0 after a start.
        # The second part is for a service that has reported no point at all in 10 minutes.
        expr: >-
          (time() - (max_over_time(messaging_backup_complete_timestamp_seconds[1d]) > 0)
          > last_over_time(messaging_backup_behind_limit_seconds[1d]) and up{job="backup"})
          or (up{job="backup"} and up{job="backup"} offset 10m
          unless max_over_time(messaging_backup_complete_timestamp_seconds[1d]) > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The backup is behind: a restore would lack the newest messages"
          action: "`messaging health` says how far it has got, and why"
          runbook: docs/runbooks/backup.md#the-backup-is-behind
      - alert: BackupSchemasBehind
        # Compared with the last point, so that it is silent when the whole backup is behind.
        expr: >-
          messaging_backup_last_point_timestamp_seconds - messaging_backup_schemas_timestamp_seconds
          > messaging_backup_behind_limit_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The backup saves messages, but cannot read the schemas
          action: "`messaging health` says why the Schema Registry does not answer it"
          runbook: docs/runbooks/backup.md#the-backup-is-behind
      - alert: BackupGap
        expr: messaging_backup_gaps > 0
        labels: {severity: warning}
        annotations:
          summary: "The backup has a gap: its newest restore point lacks messages that Kafka lost or deleted"
          action: "`messaging backup status` names the partitions and offsets, and an earlier point that has them"
          runbook: docs/runbooks/backup.md#the-backup-has-a-gap
      - alert: BackupDamaged
        expr: messaging_backup_damaged > 0
        labels: {severity: critical}
        annotations:
          summary: "The backup is damaged: a restore may fail"
          action: "`messaging backup verify --deep` names the missing and changed objects"
          runbook: docs/runbooks/backup.md#the-backup-is-damaged
      - alert: BackupStoppedAtDamage
        expr: messaging_backup_damaged_partitions > 0
        labels: {severity: critical}
        annotations:
          summary: A batch is damaged on a broker, so the backup saves no later message of its partition
          action: "`messaging health` names the partition, the offset and the broker. Rebuild that replica"
          runbook: docs/runbooks/disks.md#a-batch-is-damaged
      - alert: SiteRetired
        # The last value of a day: it still counts while the service is down.
        expr: last_over_time(messaging_backup_retired[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The old site is back: a recovery has replaced it, and the new site lacks what it accepts"
          action: Keep applications away from the old hosts, shut these off, and get the messages that only they have
          runbook: docs/runbooks/disks.md#the-old-site-is-back

  - name: bridge
    rules:
      - alert: BridgeDisconnected
        expr: messaging_bridge_connected == 0 or up{job="bridge"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The bridge takes no messages from devices: they wait in the MQTT broker, as far as it keeps them"
          action: "`messaging health` says why"
          runbook: docs/runbooks/devices.md#the-bridge-is-disconnected-or-behind
      - alert: BridgeBehind
        expr: messaging_bridge_behind_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: "The bridge has been behind for 5 minutes: the MQTT broker's queue grows"
          action: "`messaging health` names the stream that waits, and what it waits for"
          runbook: docs/runbooks/devices.md#the-bridge-is-disconnected-or-behind
      - alert: BridgePossibleLoss
        expr: time() - (messaging_bridge_last_loss_timestamp_seconds > 0) < 3600
        labels: {severity: critical}
        annotations:
          summary: "The MQTT broker may have lost messages that it had acknowledged to devices: {{ $labels.cause }}"
          action: "`messaging health` says what happened, and when"
          runbook: docs/runbooks/devices.md#messages-of-devices-may-be-lost
      - alert: BridgeShortSession
        expr: messaging_bridge_session_granted_seconds < messaging_bridge_session_asked_seconds
        labels: {severity: warning}
        annotations:
          summary: "The MQTT broker deletes the bridge's queue after an outage of {{ $value | humanizeDuration }}"
          action: Raise the broker's limit for the session expiry, or accept it with messaging:mqtt.sessionExpiry
          runbook: docs/runbooks/devices.md#the-session-expires-too-early

  - name: mqtt
    rules:
      - alert: MqttBrokerDown
        expr: up{job="mqtt"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The MQTT broker {{ $labels.instance }} does not answer: devices may be unable to connect"
          action: "`messaging health` says why; `messaging repair` starts a container that was stopped"
          runbook: docs/runbooks/devices.md#the-mqtt-broker-is-down
      - alert: MqttBrokerBlocksDevices
        expr: >-
          label_replace(rabbitmq_alarms_memory_used_watermark == 1, "resource", "memory", "", "")
          or label_replace(rabbitmq_alarms_free_disk_space_watermark == 1, "resource", "disk", "", "")
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The MQTT broker has a {{ $labels.resource }} alarm, and takes no messages from devices"
          action: "Free disk space or raise messaging:mqtt.memory; `messaging health` says how many messages wait for the bridge"
          runbook: docs/runbooks/devices.md#the-mqtt-broker-blocks-devices
      - alert: MqttBrokerDropsMessages
        # The bridge's queue takes every topic, so a message is unroutable only if that queue is gone.
        expr: >-
          sum by (instance) (increase(rabbitmq_global_messages_unroutable_dropped_total[5m])) > 0
          or sum by (instance) (increase(rabbitmq_global_messages_unroutable_returned_total[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The MQTT broker drops messages of devices: the bridge's queue is missing"
          action: "Restart the container {{ $labels.instance }}: it creates the queue when it starts"
          runbook: docs/runbooks/devices.md#messages-of-devices-may-be-lost

  - name: around
    rules:
      - alert: SchemaRegistryDown
        expr: haproxy_backend_active_servers{proxy="registries"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No Schema Registry answers, so clients that start now cannot read or write
          action: "`messaging health` says why; `messaging repair` starts a registry that is stopped or hangs"
          runbook: docs/runbooks/services.md#the-schema-registry-is-down
      - alert: LoadBalancerServerDown
        # A broker is a server of several backends, and each host has a load balancer.
        expr: max by (server) (haproxy_server_status{state="DOWN"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The load balancer has marked {{ $labels.server }} as down"
          action: "`messaging health` says whether that container runs and answers"
          runbook: docs/runbooks/brokers.md#the-load-balancer-marks-a-server-as-down
      - alert: DiskNearlyFull
        # Every container has a file of Docker's disk under this name.
        expr: >-
          100 * node_filesystem_avail_bytes{mountpoint="/etc/hosts"}
          / node_filesystem_size_bytes{mountpoint="/etc/hosts"} < scalar(limit:free_disk_percent)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ printf "%.1f" $value }} % of the disk is free. A broker without disk space stops'
          action: "`messaging health` names the topic and the client that write most. Stop a runaway producer, or enlarge the disk"
          runbook: docs/runbooks/disks.md#a-disk-is-full
      - alert: DiskNearlyOutOfInodes
        expr: 100 * node_filesystem_files_free{mountpoint="/etc/hosts"} / node_filesystem_files{mountpoint="/etc/hosts"} < 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ printf "%.1f" $value }} % of the disk''s inodes are free. A broker that cannot create files stops'
          action: Find the folder with the most files on that host (`du --inodes`), and delete what is not Kafka's
          runbook: docs/runbooks/disks.md#a-disk-is-full
      - record: resource:node_filesystem_free
        expr: >-
          label_replace(node_filesystem_avail_bytes{mountpoint="/etc/hosts"}, "resource", "space", "", "")
          or label_replace(node_filesystem_files_free{mountpoint="/etc/hosts"}, "resource", "inodes", "", "")
      - alert: DiskFillsUp
        # The present rate is the median of 5 minutes, so one large file or one deleted segment does not
        # count. The trend of 30 minutes must agree: it includes what retention deletes.
        expr: >-
          resource:node_filesystem_free / (-quantile_over_time(0.5, deriv(resource:node_filesystem_free[1m])[5m:15s]) > 0) < 4 * 3600
          and predict_linear(resource:node_filesystem_free[30m], 4 * 3600) < 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'At the present rate, {{ or $labels.folder "Docker''s disk" }} runs out of {{ $labels.resource }} in {{ $value | humanizeDuration }}'
          action: "`messaging health` and the dashboard Streams name the topic and the client that write most. Stop a runaway producer first"
          runbook: docs/runbooks/disks.md#a-disk-is-full
      - alert: ProducersHeldBack
        # The guard's quotas stay while it is down, and so does its last value.
        expr: last_over_time(messaging_disk_guard_holds[1d]) == 1 and up{job="disk-guard"}
        labels: {severity: critical}
        annotations:
          summary: "A broker's disk is nearly full, so the disk guard holds all producers back"
          action: "`messaging health` names the disk and what fills it. Stop that producer, then free space: the others go on by themselves"
          runbook: docs/runbooks/disks.md#a-disk-is-full
      - alert: DiskGuardFails
        # It cannot work without a controller, which is news only if a disk is low. If it is down itself,
        # MonitoringBlind fires.
        expr: >-
          time() - messaging_disk_guard_last_check_timestamp_seconds > 60
          and on () (
            kafka_controller_kafkacontroller_value{name="ActiveControllerCount"} == 1
            or 100 * node_filesystem_avail_bytes{mountpoint="/etc/hosts"}
            / node_filesystem_size_bytes{mountpoint="/etc/hosts"} < scalar(limit:free_disk_percent)
          )
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: "The disk guard has not checked the disks for 5 minutes: it neither holds producers back nor releases them"
          action: "`messaging health` says why; the guard's log has Kafka's error"
          runbook: docs/runbooks/disks.md#a-disk-is-full
      - record: instance:node_clock_ahead:seconds
        # Of Prometheus' clock. A Kafka node's time is that of its last metadata record plus that record's age.
        expr: >-
          (max by (instance) (node_time_seconds)
          or sum by (instance) (kafka_controller_kafkacontroller_value{name=~"LastAppliedRecord(Timestamp|LagMs)"}) / 1000
          or sum by (instance) (kafka_server_broker_metadata_metrics_last_applied_record_timestamp
          + kafka_server_broker_metadata_metrics_last_applied_record_lag_ms) / 1000)
          - max by (instance) (timestamp(up{job=~"host|kafka"}))
      - alert: ClocksDiffer
        # Compared with the median, because the wrong clock may be Prometheus' own. A slow scrape adds up to 10 s.
        expr: abs(instance:node_clock_ahead:seconds - scalar(quantile(0.5, instance:node_clock_ahead:seconds))) > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the others by {{ $value | humanizeDuration }}: a broker with a wrong clock deletes or refuses messages"
          action: "`messaging health` names the host. Stop its broker if the clock is ahead, and then set the clock"
          runbook: docs/runbooks/brokers.md#a-clock-is-wrong
      - alert: CertificateEnds
        expr: (messaging_certificate_end_seconds - time()) / 86400 < 21
        labels: {severity: warning}
        annotations:
          summary: 'The certificate {{ $labels.holder }} {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ printf "%.1f" $value }} days{{ end }}'
          action: "`pulumi up` renews it. Replace a certificate of your own in its file first"
          runbook: docs/runbooks/access.md#a-certificate-expires-or-has-expired
      - alert: CertificateAuthorityEnds
        expr: (min by (authority) (messaging_certificate_authority_end_seconds) - time()) / 86400 < 90
        labels: {severity: warning}
        annotations:
          summary: 'The certificate authority {{ $labels.authority }} {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ printf "%.0f" $value }} days{{ end }}'
          action: No update renews it. Replace it as the runbook says
          runbook: docs/runbooks/access.md#a-certificate-authority-expires
      - alert: MonitoringBlind
        expr: up{job!~"kafka|mqtt"} == 0 or console_cluster_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No metrics from {{ $labels.instance }}: alerts that depend on them cannot fire"
          action: "`messaging health` says whether that container runs"
          runbook: docs/runbooks/services.md#monitoring-is-blind
      - alert: Watchdog
        # A dead man's switch counts calls, whatever their labels: a retired site would hide the new one's death.
        expr: vector(1) unless on () last_over_time(messaging_backup_retired[1d]) > 0
        labels: {severity: none}
        annotations:
          summary: Always fires. If it stops, monitoring itself has failed
          action: Nothing to do
          runbook: docs/runbooks/services.md#monitoring-is-blind
