"""``python -m messaging.plugins.kafka`` serves the kafka plugin."""

from messaging.plugins.kafka.package import KafkaPackage
from messaging.plugins.provider.server import serve

serve(KafkaPackage())
