"""Type tokens and paths of dynamic providers are in every stack's state: a change orphans resources."""

import ast
import base64
import importlib
import inspect
import pkgutil

import pulumi
import pytest
from pulumi.dynamic import Resource, ResourceProvider
from pulumi.dynamic.dynamic import serialize_provider

from messaging import components
from messaging.conventions import tokens

COMPONENTS = {
    "Backup": "messaging:index:Backup",
    "Bridge": "messaging:index:Bridge",
    "Canary": "messaging:index:Canary",
    "Certificates": "messaging:index:Certificates",
    "Client": "messaging:index:Client",
    "DockerHost": "messaging:index:DockerHost",
    "EventStream": "messaging:index:EventStream",
    "ExistingCluster": "messaging:index:ExistingCluster",
    "KafkaCluster": "messaging:index:KafkaCluster",
    "KafkaNode": "messaging:index:KafkaNode",
    "KafkaPlatform": "messaging:index:KafkaPlatform",
    "KafkaUI": "messaging:index:KafkaUI",
    "LoadBalancer": "messaging:index:LoadBalancer",
    "Monitoring": "messaging:index:Monitoring",
    "NodeNames": "messaging:index:NodeNames",
    "OtherService": "messaging:index:Service",
    "RetainedVolume": "messaging:index:RetainedVolume",
    "Rights": "messaging:index:Rights",
    "SchemaRegistry": "messaging:index:SchemaRegistry",
    "SharedPlatform": "messaging:index:SharedPlatform",
    "SharedTypes": "messaging:index:SharedTypes",
    "Stream": "messaging:index:EventStream",
    "StreamCatalogue": "messaging:index:StreamCatalogue",
    "Team": "messaging:index:Team",
    "Users": "messaging:index:Users",
}
DYNAMIC_RESOURCES = {
    "CanaryTopic": "dynamic/messaging:CanaryTopic",
    "ExistingCanaryTopic": "dynamic/messaging:ExistingCanaryTopic",
    "Authority": "dynamic/messaging:Authority",
    "BackupStore": "dynamic/messaging:BackupStore",
    "SavedSecrets": "dynamic/messaging:SavedSecrets",
    "BrokerDrain": "dynamic/messaging:BrokerDrain",
    "ContainerFiles": "dynamic/messaging:ContainerFiles",
    "DataFolder": "dynamic/messaging:DataFolder",
    "DeviceLogins": "dynamic/messaging:DeviceLogins",
    "KeptVolumes": "dynamic/messaging:KeptVolumes",
    "Rebalance": "dynamic/messaging:Rebalance",
    "LogLevel": "dynamic/messaging:LogLevel",
    "BrokerGuard": "dynamic/messaging:BrokerGuard",
    "BrokerGate": "dynamic/messaging:BrokerGate",
    "Certificate": "dynamic/messaging:Certificate",
    "CatalogueCheck": "dynamic/messaging:CatalogueCheck",
    "ClusterIdentity": "dynamic/messaging:ClusterIdentity",
    "ClusterSettings": "dynamic/messaging:ClusterSettings",
    "ClusterReady": "dynamic/messaging:ClusterReady",
    "EngineGuard": "dynamic/messaging:EngineGuard",
    "ExistingIdentity": "dynamic/messaging:ExistingIdentity",
    "ContainerHealthy": "dynamic/messaging:ContainerHealthy",
    "HostImages": "dynamic/messaging:HostImages",
    "HostNames": "dynamic/messaging:HostNames",
    "LoadBalancerConfig": "dynamic/messaging:LoadBalancerConfig",
    "Password": "dynamic/messaging:Password",
    "Preflight": "dynamic/messaging:Preflight",
    "SecretFiles": "dynamic/messaging:SecretFiles",
    "StreamCheck": "dynamic/messaging:StreamCheck",
    "Subject": "dynamic/messaging:Subject",
}
PROVIDERS = {
    "messaging.components.dynamic.backup_store.BackupStoreProvider",
    "messaging.components.dynamic.saved_secrets.SavedSecretsProvider",
    "messaging.components.dynamic.broker_guard.BrokerGuardProvider",
    "messaging.components.dynamic.broker_gate.BrokerGateProvider",
    "messaging.components.dynamic.canary.CanaryTopicProvider",
    "messaging.components.dynamic.canary.ExistingCanaryTopicProvider",
    "messaging.components.dynamic.cluster_settings.ClusterSettingsProvider",
    "messaging.components.dynamic.catalogue.CatalogueCheckProvider",
    "messaging.components.dynamic.certificates.AuthorityProvider",
    "messaging.components.dynamic.certificates.CertificateProvider",
    "messaging.components.dynamic.device_logins.DeviceLoginsProvider",
    "messaging.components.dynamic.engine_guard.EngineGuardProvider",
    "messaging.components.dynamic.existing.ExistingIdentityProvider",
    "messaging.components.dynamic.gate.ClusterReadyProvider",
    "messaging.components.dynamic.haproxy.LoadBalancerConfigProvider",
    "messaging.components.dynamic.healthy.ContainerHealthyProvider",
    "messaging.components.dynamic.host_images.HostImagesProvider",
    "messaging.components.dynamic.host_names.HostNamesProvider",
    "messaging.components.dynamic.identity.ClusterIdentityProvider",
    "messaging.components.dynamic.password.PasswordProvider",
    "messaging.components.dynamic.secret_files.SecretFilesProvider",
    "messaging.components.dynamic.preflight.PreflightProvider",
    "messaging.components.dynamic.log_level.LogLevelProvider",
    "messaging.components.dynamic.container_files.ContainerFilesProvider",
    "messaging.components.dynamic.data_folder.DataFolderProvider",
    "messaging.components.dynamic.kept_volumes.KeptVolumesProvider",
    "messaging.components.dynamic.scaling.BrokerDrainProvider",
    "messaging.components.dynamic.scaling.RebalanceProvider",
    "messaging.components.dynamic.stream_check.StreamCheckProvider",
    "messaging.components.dynamic.subject.SubjectProvider",
    "messaging.components.dynamic.topics.TopicCheckProvider",
}


def classes(base):
    """Yields the subclasses of `base` that the package `components` defines."""
    for module in pkgutil.walk_packages(components.__path__, "messaging.components."):
        for _, cls in inspect.getmembers(importlib.import_module(module.name), inspect.isclass):
            if (
                issubclass(cls, base)
                and cls.__module__ == module.name
                and cls.__name__ not in {"EmptyProvider", "DynamicResource"}
            ):
                yield cls


def token_in_source(component):
    """The first argument of the component's call of its base's constructor."""
    if component.__base__ is not pulumi.ComponentResource:
        return token_in_source(component.__base__)
    source = ast.parse(inspect.getsource(component))
    for node in ast.walk(source):
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "super().__init__":
            return getattr(tokens, node.args[0].attr)
    raise AssertionError(f"{component.__name__} does not call its base's constructor")


def test_every_component_keeps_its_released_type_token():
    assert {cls.__name__: token_in_source(cls) for cls in classes(pulumi.ComponentResource)} == COMPONENTS


def test_every_dynamic_resource_keeps_its_released_type_token():
    assert {cls.__name__: cls._resource_type_name for cls in classes(Resource)} == DYNAMIC_RESOURCES


def test_every_provider_keeps_its_released_import_path():
    paths = {f"{provider.__module__}.{provider.__name__}" for provider in classes(ResourceProvider)}

    assert paths == PROVIDERS


@pytest.mark.parametrize("path", sorted(PROVIDERS))
def test_a_provider_is_stored_by_its_path_alone(path):
    module, _, name = path.rpartition(".")
    provider = getattr(importlib.import_module(module), name)

    stored = base64.b64decode(serialize_provider(provider()))

    assert name.encode() in stored
    assert module.encode() in stored
    assert len(stored) < len(path) + 60, "code or values were stored, which change where the path does not"
    assert provider.serialize_as_secret_always is False
