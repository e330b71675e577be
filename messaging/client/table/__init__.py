"""The newest value of each key of a stream, in memory, without a consumer group."""
