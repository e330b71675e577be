"""A cluster's answer to the question which topics it has."""

from messaging.kafka.wanted_topics import ExistingTopics, Size


def existing(address, partitions, replicas=1):
    """The answer of a cluster whose topics have these numbers of partitions, by name."""
    sizes = {name: Size(partitions=count, replicas=replicas) for name, count in partitions.items()}
    return ExistingTopics(cluster_id="c", controller=address, topics=sizes)
