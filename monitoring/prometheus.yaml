# How Prometheus looks at the platform. The program adds the targets of each job and the platform's name, and
# leaves out jobs without targets.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [/etc/prometheus/rules/*.yaml]
alerting:
  alertmanagers:
    - static_configs: []
scrape_configs:
  - job_name: kafka
  - job_name: offsets
    # Of each partition only what alerts and dashboards need: there may be very many.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: console_cluster_up|kafka_brokers|kafka_topic_(partitions|partition_(current|oldest)_offset)|kafka_consumergroup_(current_offset|lag|lag_sum|members)
        action: keep
  - job_name: load-balancer
    params: {scope: [frontend, backend, server]}
  - job_name: host
  - job_name: alertmanager
  - job_name: mqtt
    # Only totals that alerts and dashboards need.
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: rabbitmq_(alarms_(memory_used|free_disk_space)_watermark|connections|queue_messages|process_resident_memory_bytes|resident_memory_limit_bytes|global_messages_(received|unroutable_dropped|unroutable_returned)_total)
        action: keep
