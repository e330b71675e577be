"""Every key of a stack's configuration: its name, rule, meaning and default. Pure.

Validation and the table in docs/reference/configuration.md are derived from it. Checks across keys are in
:mod:`messaging.config.settings` and the modules of the sections.
"""

from dataclasses import replace

from messaging.config import rules
from messaging.config.environments import ENVIRONMENT_DEFAULTS
from messaging.config.rules import (
    DURATION,
    RETENTION,
    SECRET,
    TRUTH,
    Key,
    ValueRule,
    choice,
    integer,
    path,
    size,
    text,
    texts,
)
from messaging.conventions.naming import INSTANCE_RULE
from messaging.texts.phrases import phrase, stack_key

COMBINED = "combined"
DEDICATED = "dedicated"
BOOTSTRAP = "bootstrap"
PROXY = "proxy"
LOCAL = "local"
REGISTRY = "registry"
KAFKA_UI = "kafka-ui"
CONSOLE = "console"
NO_LOGIN = "none"
CERTIFICATE = "certificate"
AWS_IAM = "aws-iam"
OAUTH = "oauth"
LOGINS = (NO_LOGIN, "plain", "scram-sha-256", "scram-sha-512", CERTIFICATE, AWS_IAM, OAUTH)
RECEIVERS = WEBHOOK, SLACK, PAGERDUTY, EMAIL = "webhook", "slack", "pagerduty", "email"
ALERTS = ALL, CRITICAL, WATCHDOG = "all", "critical", "watchdog"
HIGHEST_PORT = 65_535
S3 = "s3://"


_SIZE = size()
DEFAULT_LOG_LEVEL = "INFO"
_JAVA_HEAP = size(128)
_WORD = r"[a-z][a-z0-9-]{0,30}"
_HOST_NAME = text(phrase("a host of ", stack_key("hosts")), _WORD, example="a")
_SETTINGS = ValueRule(
    "Kafka's names and values", lambda fields, key, _: fields.section(key), {"type": "object"}
)

_OCTET = r"(25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)"
_IPV4 = rf"{_OCTET}(\.{_OCTET}){{3}}"
_LABEL = r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
HOST = text(
    "a host name or address",
    # A name of 253 characters is the longest that DNS has; one that ends in a number is an address. Kafka
    # advertises no 0.0.0.0.
    rf"(?=.{{1,253}}\Z)(?!0\.0\.0\.0\Z)({_IPV4}|({_LABEL}\.)*(?!\d+\Z){_LABEL})",
    example="kafka.example.org",
)
IMAGE = text(
    "an image with a fixed tag or digest",
    r"(?!.*:latest$)[a-z0-9][a-z0-9._/:-]*[a-z0-9](:[\w][\w.-]*(@sha256:[0-9a-f]{64})?|@sha256:[0-9a-f]{64})",
    example="example/kafka:4.1.2",
)
_PORT = r"(6553[0-5]|655[0-2]\d|65[0-4]\d\d|6[0-4]\d{3}|[1-5]\d{4}|[1-9]\d{0,3})"
_MACHINE = r"(\w[\w.-]*|\[[\da-fA-F:]+\])"
_BROKER = rf" *(\w+://)?{_MACHINE}:{_PORT} *"
_ENGINE = text(
    "ssh://USER@HOST, tcp://HOST:PORT or a socket",
    rf"unix:///\S+|npipe://\S+|(tcp|https?)://{_MACHINE}:{_PORT}(/\S*)?"
    rf"|ssh://([^\s:@/-][^\s:@/]*@)?{_MACHINE}(:{_PORT})?(/[\w./-]*)?",
    example="unix:///var/run/docker.sock",
)
_STORE = text(
    "s3://BUCKET/PREFIX or an absolute folder",
    # Docker separates the parts of a mount with colons.
    r"(?!.*/\.\.?(/|$))(s3://[A-Za-z0-9][\w.-]{1,254}(/[\w.=+@-]+)*|(/[^/:\x00-\x1f]+)+)/?",
    example="s3://acme-kafka/prod",
)
_FOLDER = text(
    "an absolute folder of letters, digits and ._@+-",
    r"(?!.*/\.\.?(/|$))(/[A-Za-z0-9._@+-]+)+/?",
    example="/mnt/kafka",
)
_ADDRESS = text("an address", r"[^\s@<>,]+@[\w.-]+", example="on-call@example.org")


BUILT_TOGETHER = ("prometheus", "alertmanager", "nodeExporter")
MONITORING_ROLES = (*BUILT_TOGETHER, "kafkaExporter", "grafana")
SERVICES = "services"
PYTHON = "python"
RABBITMQ = "rabbitmq"
MOSQUITTO = "mosquitto"
"""The site file names RabbitMQ's image under this key, which earlier releases accept there."""
ROLES = (
    "kafka",
    "schemaRegistry",
    "kafkaUi",
    "console",
    SERVICES,
    "loadBalancer",
    RABBITMQ,
    *MONITORING_ROLES,
)

# fmt: off
KEYS = (  # a table is easier to read than five lines for each key
    Key("environment", choice(*ENVIRONMENT_DEFAULTS), "the kind of platform; it decides all defaults", None),
    Key("instance", text("a lower-case word of up to 20 characters", INSTANCE_RULE.pattern, example="team-a"),
        "prefix of the names of all containers, networks and volumes"),
    Key("portOffset", integer(0, 50_000), "added to every published port", 0),
    Key("images.source", choice(LOCAL, REGISTRY),
        "`local`: built here; `registry`: pulled", follows="the site's"),
    *(Key(f"images.{role}", IMAGE, "the image to run instead of the default one", follows="the source's")
      for role in ROLES),
    Key(f"images.{PYTHON}", IMAGE, "the public Python on which `console` and `services` are built",
        follows="the pinned one"),
    Key("listeners.advertisedHost", HOST, "the address at which clients outside the Docker network reach it",
        follows="`localhost`"),
    Key("listeners.bindAddress", text("an address of the host", _IPV4, example="0.0.0.0"),  # noqa: S104
        "the host's address on which all ports are published", "127.0.0.1",
        follows="`127.0.0.1`; on several hosts each one's own address"),
    Key("listeners.transition", choice("prepare", "switch", "done"),
        "how far the [move from one host to several](../hosts.md#from-one-host-to-three) has got", "done"),
    Key("hosts.N.docker", _ENGINE,
        "the Docker engine of host N, where [several](../hosts.md) run the platform", None),
    Key("hosts.N.address", text("an IPv4 address", _IPV4, example="10.0.0.1"),
        "the address at which clients and other hosts reach it", follows="the one in `docker`"),
    Key("hosts.N.advertisedHost", HOST, "the [name](../hosts.md#dns-names) at which applications reach it",
        follows="its address"),
    Key("hosts.N.dataFolder", _FOLDER, "the folder in which the Kafka nodes on host N keep their data",
        follows="`cluster.dataFolder`"),
    Key("cluster.brokers", integer(1, 30), "number of brokers", deployment_field="brokers"),
    Key("cluster.moveReplicas", TRUTH,
        "whether a change of that number [moves replicas](../runbooks/changes.md#more-brokers-fewer-brokers)",
        True),
    Key("cluster.moveRate", _SIZE, "how much each broker copies in a second for these moves", "50m"),
    Key("cluster.controllers", choice(COMBINED, DEDICATED),
        "whether brokers are also the controllers, or these are separate nodes; only for new stacks",
        COMBINED),
    Key("cluster.quorum", integer(1, 7), "number of controllers, an odd number; only for new stacks",
        deployment_field="controllers"),
    Key("cluster.replicationFactor", integer(1, 30), "replicas of each partition",
        deployment_field="replication_factor"),
    Key("cluster.minInsyncReplicas", integer(1, 30),
        "in-sync replicas that must have a record before it is acknowledged",
        deployment_field="min_insync_replicas"),
    Key("cluster.heap", _JAVA_HEAP, "a broker's Java heap", {"dev": "512m", "prod": "2g"}),
    Key("cluster.memory", _SIZE,
        "memory limit of a broker's container; what the heap leaves is page cache",
        {"dev": "1g", "prod": "3g"}),
    Key("cluster.cpus", integer(0, 256),
        "CPU limit of a Kafka node, which also sets its number of threads; 0: none",
        deployment_field="cpus"),
    Key("cluster.openFiles", integer(4096, 1_048_576),
        "limit of open files of a Kafka node, HAProxy and RabbitMQ", deployment_field="open_files"),
    Key("cluster.dataFolder", _FOLDER,
        "a folder on a [mounted disk](../disks.md) of the Docker host, for the data of the Kafka nodes",
        follows="Docker's own disk"),
    Key("cluster.readyTimeout", DURATION,
        "how long `pulumi up` waits for Kafka while nothing improves, and for the Schema Registry", "3m"),
    Key("cluster.logLevel", choice("DEBUG", DEFAULT_LOG_LEVEL, "WARN", "ERROR"),
        "[log level](../operations.md#log-level) of brokers and controllers; a change restarts nothing",
        DEFAULT_LOG_LEVEL),
    Key("cluster.settings", _SETTINGS, "see [below](#settings-of-kafka)"),
    Key("cluster.nodes.N.advertisedHost", HOST, "the advertised host of broker N", follows="the common one"),
    Key("cluster.nodes.N.port", integer(1024, HIGHEST_PORT),
        "broker N's port, before the offset", 0, follows="9092 and on"),
    Key("cluster.nodes.N.jmxPort", integer(1024, HIGHEST_PORT),
        "its JMX port, before the offset", 0, follows="9101 and on"),
    Key("cluster.nodes.N.host", _HOST_NAME,
        "the host of broker N", follows="the hosts in turn"),
    Key("cluster.nodes.N.rack", text("a word", r"[A-Za-z0-9][A-Za-z0-9._-]*", example="rack-1"),
        "the rack of broker N: its failure domain", follows="its host, or in prod `rack-N`"),
    Key("cluster.nodes.N.dataFolder", _FOLDER,
        "the folder in which node N keeps its data; separate controllers are 101 and on",
        follows="its host's, or the cluster's"),
    Key("cluster.controllerNodes.heap", _JAVA_HEAP, "Java heap of separate controllers", "512m"),
    Key("cluster.controllerNodes.memory", _SIZE, "memory limit of their containers", "1g"),
    Key("kafka.brokers",
        text("host:port, several with commas",
             rf"{_BROKER}(,{_BROKER})*(, *)?", example="b-1.example.org:9096,b-2.example.org:9096"),
        "bootstrap servers of an [existing cluster](../existing-kafka.md); the stack then has no brokers"),
    Key("kafka.clusterId", text("an id", r"[\w-]+"), "the only cluster that the stack may change",
        follows="dev: the one found first; prod: required"),
    Key("kafka.login", choice(*LOGINS), "how the platform authenticates to that cluster", NO_LOGIN),
    Key("kafka.user", text("a name"), "the user name, API key or OAuth client id"),
    Key("kafka.tokenUrl",
        text("an address", r"https?://[^\s/@#]+(/[^\s#]*)?", example="https://id.example.org/oauth/token"),
        "the identity provider's token endpoint, if `kafka.login` is `oauth`"),
    Key("kafka.tokenAuthority", path("a file", example="certificates/identity-ca.pem"),
        "the CA certificate of that endpoint, if the system does not trust it"),
    Key("kafka.scope", text("scopes, with spaces between"), "the scope that tokens are requested for"),
    Key("kafka.audience", text("a name"), "the audience that tokens are requested for, as Auth0 needs it"),
    Key("kafka.extensions.N", text("a text without spaces or commas", r"[!-+\--~]+", example="lkc-abc123"),
        "the SASL extension N, such as Confluent Cloud's `identityPoolId`"),
    Key("kafka.encrypted", TRUTH, "whether its listener uses TLS", True),
    Key("kafka.authority", path("a file", example="certificates/kafka-ca.pem"),
        "the CA certificate of its brokers", follows="the system's"),
    Key("kafka.certificate", path("a file", example="certificates/platform.pem"),
        "the client certificate, if `kafka.login` is `certificate`"),
    Key("kafka.adopt", texts("topics' names", r"[\w.-]{1,249}"),
        "topics of the catalogue that exist already and are taken over"),
    Key("kafka.without", texts("topic settings", r"[a-z]+(\.[a-z]+)+"),
        "topic settings that the service controls or ignores; they are never sent"),
    Key("kafka.rights", TRUTH, "whether `access` in the catalogue becomes ACLs there", False),
    Key("kafka.principals.N", text("a principal", r"[A-Za-z]+:\S+", example="User:sa-123"),
        "the principal of user N: a service, or `kafka.user`", follows="`User:N`"),
    Key("kafkaPassword", SECRET, "the password of `kafka.user`, or its API or client secret"),
    Key("kafkaKey", SECRET, "the private key of `kafka.certificate`, as PEM"),
    Key("rollFirst", text("a Kafka node", r"[a-z][a-z0-9-]*[a-z0-9]", example="kafka-1"),
        "the node to restart first, if the change repairs it"),
    Key("loadBalancer.mode", choice(BOOTSTRAP, PROXY),
        "which traffic [passes through it](../production.md#the-load-balancer)",
        {"prod": BOOTSTRAP}),
    Key("loadBalancer.drain", DURATION,
        "how long existing connections may continue after a change of its configuration",
        {"prod": "30s"}),
    Key("loadBalancer.memory", size(32), "memory limit of its container", {"prod": "256m"}),
    Key("schemaRegistry.heap", _JAVA_HEAP, "Java heap of each Schema Registry", "256m"),
    Key("schemaRegistry.memory", _SIZE, "memory limit of its container", "512m"),
    Key("schemaRegistry.url",
        text("an address", r"https?://[^\s/@]+(/\S*)?", example="https://registry.example.org/api"),
        "another registry for the schemas: Confluent's, Karapace's or Apicurio's"),
    Key("schemaRegistry.user", text("a name"), "the user who logs in at `mqtt.url`"),
    Key("schemaRegistry.login", choice(OAUTH), "send it a bearer token of the OAuth client `kafka.user`"),
    Key("schemaRegistry.scope", text("scopes, with spaces between"), "the scope of the registry's tokens",
        follows="`kafka.scope`"),
    Key("schemaRegistry.audience", text("a name"), "the audience of the registry's tokens",
        follows="`kafka.audience`"),
    Key("schemaRegistry.logicalCluster", text("an id", r"[\w-]+", example="lsrc-abc123"),
        "the registry's id in Confluent Cloud, which is sent with each token"),
    Key("schemaRegistry.authority", path("a file", example="certificates/registry-ca.pem"),
        "the CA certificate of that registry, if the system does not trust it"),
    Key("schemaRegistryPassword", SECRET, "the password of `schemaRegistry.user`"),
    Key("ui.product", choice(KAFKA_UI, CONSOLE), "which web UI runs",
        follows="`console` with local images; none with `kafka.brokers`"),
    Key("ui.host", _HOST_NAME,
        "the host on which the web UI and monitoring run", follows="the first host"),
    Key("ui.memory", size(64), "memory limit of its container", 0, follows="`1g`, of the console `128m`"),
    Key("ui.otherNames", texts("host names", r"\w[\w.-]*", example="kafka.example.org"),
        "further names under which [the web pages and the registry](console.md#host-names) answer"),
    Key("monitoring.enabled", TRUTH, "whether [monitoring](../monitoring.md) runs",
        {"dev": False, "prod": True}),
    Key("monitoring.retention", DURATION, "how long metrics are kept", {"dev": "2d", "prod": "15d"}),
    Key("monitoring.disk", _SIZE, "disk space for metrics", "2g"),
    Key("monitoring.memory", size(128), "memory limit of Prometheus", "256m"),
    Key("monitoring.lag", DURATION, "consumer lag, as a time, that raises an alert after 10 minutes", "5m"),
    Key("monitoring.freeDisk", integer(1, 90), "free disk space, in percent, below which an alert fires", 15),
    Key("monitoring.manualUrl",
        # Braces are refused, because Prometheus reads an annotation as a template.
        text("an address without login or query", rf"https?://{_MACHINE}(:{_PORT})?(/[\w.~%+/-]*)?",
             example="https://docs.example.org/messaging"),
        "where you publish the manual, for alerts' [links to runbooks](../monitoring.md#links-to-runbooks)",
        follows="a copy that Prometheus serves"),
    Key("monitoring.receivers.N.kind", choice(*RECEIVERS), "how receiver N is notified", None),
    Key("monitoring.receivers.N.alerts", choice(*ALERTS),
        "which alerts it gets; `watchdog`: a call every 5 minutes while monitoring works", ALL),
    Key("monitoring.receivers.N.to", _ADDRESS, "the recipient of an `email` receiver"),
    Key("monitoring.receivers.N.from", _ADDRESS, "its sender"),
    Key("monitoring.receivers.N.server",
        text("HOST:PORT", rf"[\w.-]+:{_PORT}", example="mail.example.org:587"),
        "the mail server, which must support TLS"),
    Key("monitoring.receivers.N.user", text("a name"), "the user who logs in there"),
    Key("receiverSecrets.N", SECRET, "receiver N's address, key or password"),
    Key("backup.to", _STORE,
        "the store of the [continuous backup](../backup.md): a bucket, or a folder of the host",
        follows="no backup"),
    Key("backup.endpoint",
        text("an address", rf"https?://{_MACHINE}(:{_PORT})?/?", example="https://s3.example.org"),
        "the S3 server, as the containers reach it", follows="Amazon's"),
    Key("backup.region", text("a region", r"[\w-]+", example="eu-central-1"), "the bucket's region",
        follows="`us-east-1`"),
    Key("backup.authority", path("a file", example="certificates/s3-ca.pem"),
        "the CA certificate of that server", follows="the system's"),
    Key("backup.accessKey", text("the id of an access key", r"[!-~]+"), "the access key for the bucket"),
    Key("backup.every", DURATION, "time between two restore points of the backup, at least `5s`", "1m"),
    Key("backup.keep", DURATION, "how far back a restore can go", "14d"),
    Key("backup.behind", DURATION, "age of the backup that raises an alert", 0,
        follows="`10m`, or three times `every`"),
    Key("backup.host", _HOST_NAME,
        "the host on which the backup service runs", follows="the first host"),
    Key("backup.memory", size(128), "memory limit of its container", "384m"),
    Key("backupSecret", SECRET, "the secret of `backup.accessKey`"),
    Key("canary.enabled", TRUTH, "whether the [canary](../monitoring.md#the-canary) runs", False,
        follows="as `monitoring.enabled`"),
    Key("diskGuard.enabled", TRUTH,
        "whether the [disk guard](../disks.md#when-a-disk-fills) holds producers back before a disk is full",
        {"dev": False, "prod": True}),
    Key("diskGuard.freeDisk", size(128), "free disk space below which it holds them back", 0,
        follows="5 % of the disk, from 512m to 5g"),
    Key("mqtt.enabled", TRUTH, "whether the [bridge](../mqtt.md) writes devices' messages to streams", False,
        follows="on with `mqtt.url`"),
    Key("mqtt.url",
        text("an address", rf"mqtts?://{_MACHINE}(:{_PORT})?/?", example="mqtts://mqtt.example.org"),
        "your MQTT broker, as the containers reach it", follows="a RabbitMQ of the stack"),
    Key("mqtt.clientId", text("an id", r"[!-~]{1,128}"), "the name of the bridge's session at `mqtt.url`",
        follows="project, stack and container"),
    Key("mqtt.sessionExpiry", RETENTION, "how long that broker must keep that session without the bridge",
        "forever"),
    Key("mqtt.memory", size(512), "memory limit of the stack's RabbitMQ", "2g"),
    Key("mqtt.user", text("a name"), "the user who logs in there"),
    Key("mqtt.authority", path("a file", example="certificates/mqtt-ca.pem"),
        "the CA certificate of the broker at `mqtt.url`", follows="the system's"),
    Key("mqtt.certificate", path("a file", example="certificates/bridge.pem"),
        "the bridge's client certificate"),
    Key("mqttPassword", SECRET, "the password of `mqtt.user`"),
    Key("mqttKey", SECRET, "the private key of `mqtt.certificate`, as PEM"),
    Key("security.profile", choice("none", "tls", "tls+scram", "mtls"),
        "encryption and authentication: [security](../security.md)", "none"),
    Key("security.transition", choice("prepare", "switch", "done"),
        "how far the [change to this profile](../security.md#on-a-running-cluster) has got", "done"),
    Key("security.authorities", texts("short lower-case words", _WORD),
        "certificate authorities (CAs): the first signs, all are trusted", follows="`first`"),
    Key("security.certificate", path("a file", example="certificates/kafka.pem"),
        "the key and the certificates that applications see", follows="generated ones"),
    Key("security.authority", path("a file", example="certificates/authority.pem"),
        "the CA that has signed `security.certificate`"),
    Key("security.users.N.as", text("a service of the catalogue", _WORD, example="sensor-gateway"),
        "the service whose ACLs user N has", follows="its own name's"),
    Key("security.users.N.password", SECRET, "password of user N", follows="a generated one"),
    Key("docker.host", _ENGINE, "the Docker engine; a stack cannot move to another one",
        follows="`DOCKER_HOST`, the Docker context's, or the local socket"),
    Key("docker.labels", replace(_SETTINGS, kind="names and values"),
        "labels of all containers; a change restarts them, brokers one after another"),
    Key("docker.freeDisk", _SIZE, "free disk space that a new volume needs", {"dev": "2g", "prod": "10g"}),
    Key("overrides.N.reason", text("why this one change is right", example="the stream holds no data yet"),
        "allows [one refused change](../policies.md#one-destructive-change), N as the message names it",
        None),
    Key("overrides.N.approvedBy", text("a name", example="Ada Lovelace"), "who approved it", None),
)
# fmt: on

SECTIONS = frozenset(key.path.partition(".")[0] for key in KEYS if "." in key.path)
"""The keys at the top whose values are mappings."""


RETIRED: dict[tuple[str, ...], str] = {
    ("images", MOSQUITTO): "is gone: the MQTT broker is RabbitMQ. Remove it; images.rabbitmq names that image"
}
"""Keys of earlier releases, with advice."""

TREE = rules.nested(KEYS)
"""The keys as nested sections."""
