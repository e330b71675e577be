"""Fake brokers that apply and record changes of their dynamic settings."""

from messaging.kafka import configs
from messaging.kafka.model import View
from messaging.kafka.protocol import NodeError

NODES = [{"id": 1.0, "host": "localhost", "port": 9092.0}, {"id": 2.0, "host": "localhost", "port": 9093.0}]
SPELLED = {"10000000": "1.0E7", "compact, delete": "compact,delete"}
"""How a broker spells these values when it reports them."""


class Brokers:
    """Two brokers that apply each change of settings. `told` records the cluster-wide changes."""

    def __init__(self):
        self.live = {"log.retention.ms": "5"}
        self.told = []
        self.own = {}
        """By a broker's id: the settings of that broker alone."""
        self.keeps = {}
        """Settings that stay in effect on the brokers, whatever the controllers have stored."""
        self.silent = set()
        """Ports that do not answer."""
        self.silent_once_told = False
        self.timeouts = []
        self.strangers = set()
        """Ports at which another cluster answers."""
        self.partitions = []
        self.wrong = {}
        """The reason for a rejection, by the set of settings that a broker rejects in combination."""
        self.minima = {}
        """The min.insync.replicas that topics have of their own."""

    def check_cluster_id(self, address, cluster_id, *, timeout):
        self.timeouts.append(timeout)
        if address.port in self.strangers and cluster_id:
            raise NodeError(f"{address} belongs to another Kafka cluster")
        if address.port in self.silent:
            raise NodeError(f"{address} does not answer")

    def configuration(self, address, kind, names, *, dynamic=False, timeout=None, **_):
        self.timeouts.append(timeout)
        if address.port in self.silent:
            raise NodeError(f"{address} does not answer")
        if kind == configs.TOPIC:
            minima = {name: self.minima.get(name) for name in names}
            return {name: {"min.insync.replicas": own} if own else {} for name, own in minima.items()}
        settings = (
            self.live if dynamic else {name: SPELLED.get(value, value) for name, value in self.live.items()}
        )
        return {name: dict(settings) if dynamic else settings | self.keeps for name in names}

    def own_settings(self, _address, broker, **_):
        return dict(self.own.get(broker, {}))

    def tried(self, _address, values):
        return next((reason for names, reason in self.wrong.items() if names <= values.keys()), "")

    def read_view(self, address):
        if address.port in self.silent:
            raise NodeError(f"{address} does not answer")
        return View(cluster_id="ours", brokers=(), partitions=tuple(self.partitions))

    def configure(self, address, _kind, changes):
        if address.port in self.silent:
            raise NodeError(f"{address} does not answer")
        if "" not in changes:
            own = self.own[address.port - 9091]
            for name in changes[str(address.port - 9091)]:
                del own[name]
            return
        self.told += [changes[""]] if changes[""] else []
        for name, value in changes[""].items():
            self.live.pop(name, None)
            self.live |= {} if value is None else {name: value}
        if self.silent_once_told:
            self.silent = {9092, 9093}
            raise NodeError(f"{address} does not answer")


def props(**settings):
    named = {name.replace("_", "."): value for name, value in settings.items()}
    return {"clusterId": "ours", "nodes": NODES, "settings": named}
