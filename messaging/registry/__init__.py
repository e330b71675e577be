"""The Schema Registry: its REST client, checks and wire format."""
