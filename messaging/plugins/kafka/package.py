"""The resources of the kafka plugin."""

from messaging.plugins.kafka.acl import Acl
from messaging.plugins.kafka.cluster import Cluster
from messaging.plugins.kafka.credential import UserScramCredential
from messaging.plugins.kafka.quota import Quota
from messaging.plugins.kafka.topic import Topic
from messaging.plugins.provider.resource import Package


class KafkaPackage(Package):
    """Topics, ACLs, credentials and quotas."""

    def __init__(self) -> None:
        super().__init__(__file__, Cluster(), (Topic, Acl, UserScramCredential, Quota))
