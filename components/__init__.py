"""The Pulumi components of the platform. ``program`` puts them together; ``standalone`` is for your program.

kafka_cluster     the brokers and their KRaft quorum
existing_cluster  a Kafka cluster that somebody else runs
load_balancer     HAProxy
schema_registry   the Schema Registry
kafka_ui          Kafka UI, or the project's console
monitoring        Prometheus, Alertmanager, exporters and Grafana
event_stream      a stream: its topic, dead letter queues and schemas
access            users and ACLs
certificates      certificate authorities, certificates and passwords
docker_hosts      the Docker engines, with their networks and preflight checks
container         the containers and volumes of all of them

This file imports nothing, because the process that runs the dynamic providers needs none of these modules.
"""
