# The public images that the drop-ins stand for, pinned. The only place where they are named.
# Console, backup, canary and bridge are the project's own: `pulumi up` builds their image on `python`.
kafka: confluentinc/cp-kafka:8.4.1
schemaRegistry: confluentinc/cp-schema-registry:8.1.2
kafkaUi: ghcr.io/kafbat/kafka-ui:v1.4.2
loadBalancer: haproxy:3.0.25
mosquitto: eclipse-mosquitto:2.0.22
prometheus: prom/prometheus:v3.5.0
alertmanager: prom/alertmanager:v0.28.1
nodeExporter: prom/node-exporter:v1.9.1
kafkaExporter: danielqsj/kafka-exporter:v1.9.0
grafana: grafana/grafana:12.1.1
python: python:3.13.7-slim-trixie
