"""``python -m plugins.kafka`` serves the kafka plugin."""

from plugins.kafka.package import KafkaPackage
from plugins.provider.server import serve

serve(KafkaPackage())
