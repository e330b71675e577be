"""``messaging apply``: fills a throw-away Kafka and Schema Registry from a catalogue, without a stack."""
