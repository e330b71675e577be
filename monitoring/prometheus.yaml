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
