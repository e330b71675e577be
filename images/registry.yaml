# The public images that the drop-ins stand for, pinned. The only place where they are named.
# Console, backup, canary and bridge are the project's own: `pulumi up` builds their image on `python`.
kafka: confluentinc/cp-kafka:8.4.2
schemaRegistry: confluentinc/cp-schema-registry:8.4.2
kafkaUi: ghcr.io/kafbat/kafka-ui:v1.5.1
loadBalancer: haproxy:3.5.2
rabbitmq: rabbitmq:4.3.6 # amended at its start: take a newer one only after its tests have run on it
prometheus: prom/prometheus:v3.17.0
alertmanager: prom/alertmanager:v0.35.1
nodeExporter: prom/node-exporter:v1.13.1
kafkaExporter: danielqsj/kafka-exporter:v1.12.0
grafana: grafana/grafana:13.4.1
python: python:3.15.3-slim-trixie
