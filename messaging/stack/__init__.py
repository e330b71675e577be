"""One deployed stack: its files, its state, its containers and the connection to its Kafka."""
