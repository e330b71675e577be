"""The stack's RabbitMQ in a container of its own, without a platform, and plain MQTT clients for it."""

import queue
import socket
from contextlib import closing, contextmanager

import docker
from paho.mqtt import client as paho

from messaging.components.plan import rabbitmq
from messaging.conventions import ports
from messaging.devices import rabbit_rules
from messaging.docker.docker_engine import connected, pull_if_missing
from messaging.docker.files import put_files
from tests.support import harness, site_images

SECONDS = 60


def image():
    """The site file has the built image under an older key."""
    images = site_images.images_in_use()
    return images.get("rabbitmq") or images["mosquitto"]


class LoneRabbitMq:
    """A container with the plan's command, environment and files. `ports` has the published ones."""

    def __init__(self, container, published):
        self.container = container
        self.ports = published

    def start(self):
        self.container.start()
        check = list(rabbitmq.health(self.ports)[1:])
        harness.wait_for(lambda: self.container.exec_run(check).exit_code == 0, "RabbitMQ", 180, pause=0.5)

    def client(self, client_id="", **options):
        return closing(Client(self.ports[ports.MQTT], client_id, **options))

    def bridge(self, **options):
        """A client in the bridge's place."""
        user = rabbit_rules.BRIDGE_WITHOUT_LOGIN
        return self.client(rabbit_rules.BRIDGE, user=user, is_persistent=True, **options)


@contextmanager
def running(listeners=(ports.MQTT,), *, memory_mib=1024, more_files=None, more_variables=None):
    """Starts it on free ports of the loopback address, and removes it afterwards."""
    with connected() as engine:
        pull_if_missing(engine, image())
    published = {port: _free_port() for port in listeners}
    with closing(docker.from_env()) as engine:
        container = engine.containers.create(
            image(),
            list(rabbitmq.COMMAND),
            environment=rabbitmq.ENVIRONMENT | (more_variables or {}),
            mem_limit=f"{memory_mib}m",
            memswap_limit=f"{memory_mib}m",
            ports={f"{inside}/tcp": ("127.0.0.1", outside) for inside, outside in published.items()},
        )
        try:
            files = rabbitmq.files(memory_mib, listeners) | (more_files or {})
            put_files(engine.api, container.id, "/", {path[1:]: text for path, text in files.items()})
            broker = LoneRabbitMq(container, published)
            broker.start()
            yield broker
        finally:
            container.remove(force=True, v=True)


def _free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Client:
    """One connection. `answer` is the broker's CONNACK, or why it closed the connection."""

    def __init__(self, port, client_id, *, version=paho.MQTTv5, is_persistent=False, **options):
        is_five = version == paho.MQTTv5
        self.paho = paho.Client(
            paho.CallbackAPIVersion.VERSION2,
            client_id,
            clean_session=None if is_five else not is_persistent,
            protocol=version,
            reconnect_on_failure=False,
            manual_ack=not options.get("acknowledges", True),
        )
        self.paho.username_pw_set(options.get("user"), options.get("password"))
        if will := options.get("will"):
            self.paho.will_set(will, b"gone", qos=1)
        if tls := options.get("tls"):
            self.paho.tls_set_context(tls)
        self.answers = queue.Queue()
        self.messages = queue.Queue()
        self.paho.on_connect = self.paho.on_disconnect = self.paho.on_subscribe = self._note
        self.paho.on_message = lambda _client, _data, message: self.messages.put(message)
        session = paho.Properties(paho.PacketTypes.CONNECT)
        session.SessionExpiryInterval = 2**32 - 1 if is_persistent else 0
        five = {"clean_start": not is_persistent, "properties": session} if is_five else {}
        self.paho.connect("127.0.0.1", port, **five)
        self.paho.loop_start()
        self.answer = self.answers.get(timeout=SECONDS)

    def _note(self, _client, _data, _flags, code, _properties):
        self.answers.put(code)

    def publish(self, topic, payload=b"1", qos=1, **options):
        """Returns when the broker has acknowledged the message."""
        sent = self.paho.publish(topic, payload, qos, **options)
        sent.wait_for_publish(SECONDS)
        assert sent.is_published()

    def subscribe(self, topic_filter):
        self.paho.subscribe(topic_filter, qos=1)
        assert not self.answers.get(timeout=SECONDS)[0].is_failure

    def receive(self):
        return self.messages.get(timeout=SECONDS)

    def until(self, topic):
        """Returns the messages that arrive before one of this topic."""
        messages = []
        while (message := self.receive()).topic != topic:
            messages.append(message)
        return messages

    def close(self):
        self.paho.disconnect()
        self.paho.loop_stop()
