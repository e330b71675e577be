"""The kafka plugin: topics, ACLs, credentials and quotas of a Kafka cluster."""
