"""The published ports of a platform, before its offset. Pure."""

FIRST_BROKER = 9092
LOAD_BALANCER = 9095
"""The first port for clients on the host if there is a load balancer; the fourth broker follows after it."""
FIRST_PROXIED = 9201
"""In proxy mode, the load balancer has a port for each broker, beginning here."""
FIRST_JMX = 9101
FIRST_CONTROLLER_JMX = 9111
"""For controllers that are not brokers."""
BROKER_DETOUR = 400
"""Added to a broker's default port if a node has that for JMX, as happens from the ninth broker on."""
JMX_DETOUR = 600
"""Added to a broker's default JMX port if a controller has that, as happens from the eleventh broker on."""
FIRST_PEER = 29_092
"""On several hosts, each node has its own port for other brokers, the same inside and outside."""
FIRST_VOTER = 29_292
"""The same for the quorum. Controllers that are not brokers follow after the last possible broker."""
MOST_BROKERS = 30
HIGHEST_OFFSET_OF_SEVERAL_HOSTS = 36_000
"""With a higher offset, the quorum's encrypted ports would exceed 65,535."""
BETWEEN_HOSTS = 8_481
"""On several hosts, load balancers and Prometheus reach services of other hosts here."""
OTHER_REGISTRY = 8_482
"""On several hosts, a registry reaches the other one at this port of its load balancer. Not published."""
SCHEMA_REGISTRY = 8081
UI = 8080
PROMETHEUS = 9090
GRAFANA = 3000
STATISTICS = 8404
MQTT_METRICS = 15692
"""RabbitMQ's metrics, only in the Docker network."""
MQTT, MQTT_TLS = 1883, 8883
"""Only the first is published. The second is the default of another broker with TLS."""
REFUSED_BY_BROWSERS = frozenset(
    {1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566, *range(6665, 6670), 6679, 6697, 10_080}
)
"""The Fetch standard's bad ports above 1,023."""


def broker(number: int) -> int:
    """The port of a broker, by its number from 1, for clients without a load balancer."""
    port = FIRST_BROKER + number - 1
    return port if port < LOAD_BALANCER else port + 1
