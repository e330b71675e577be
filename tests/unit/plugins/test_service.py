"""How a plugin answers Pulumi's engine, for any type of resource."""

from typing import TYPE_CHECKING, Any, NoReturn

import grpc
import pytest
from google.protobuf import empty_pb2
from pulumi.runtime.proto import provider_pb2, status_pb2

from messaging.plugins.docker.package import DockerPackage
from messaging.plugins.kafka.package import KafkaPackage
from messaging.plugins.provider import schema
from messaging.plugins.provider.resource import Package, ProviderError, Resource, Unfinished
from messaging.plugins.provider.schema import Property, ResourceType, Schema
from messaging.plugins.provider.service import Service
from messaging.plugins.provider.values import UNKNOWN, from_struct, to_struct

if TYPE_CHECKING:
    from messaging.plugins.provider.resource import Call
    from messaging.plugins.provider.values import Values

TOKEN = "test:index/thing:Thing"
URN = f"urn:pulumi:dev::project::messaging:index:Parent${TOKEN}::it"
SIDE = Property(type="string", default="left")
THING = ResourceType(
    version=1,
    properties={
        "name": Property(type="string", replace=True),
        "size": Property(type="integer"),
        "kind": Property(type="string", default="small"),
        "parts": Property(type="list", items=Property(type="object", properties={"side": SIDE})),
        "place": Property(type="string", computed=True),
        "tags": Property(type="map"),
    },
)


class Thing(Resource[None]):
    """A resource that stores its last inputs, or raises `error`."""

    def __init__(self) -> None:
        super().__init__(THING, None)
        self.now: Values = {}
        self.error: Exception | None = None

    def create(self, inputs: Values, call: Call) -> tuple[str, Values]:
        if self.error:
            raise self.error
        self.now = inputs | {"place": "here"}
        return "it", self.now

    def read(self, identifier: str, known: Values) -> Values | None:
        return self.now or None

    def update(self, identifier: str, olds: Values, news: Values, call: Call) -> Values:
        return self.create(news, call)[1]

    def delete(self, identifier: str, outputs: Values, call: Call) -> None:
        self.now = {}


class Things(Package):
    """A package whose only resource is a `Thing`."""

    def __init__(self) -> None:
        self.schema = Schema(
            package="test",
            provider={"servers": Property(type="list"), "secret": Property(type="string")},
            resources={},
        )
        self.thing = Thing()
        self.resources = {TOKEN: self.thing}
        self.config: Values = {}

    def configure(self, config: Values) -> None:
        self.config = config


class Aborted(Exception):
    """A gRPC call was aborted; the arguments are its status code and message."""


class Context:
    """gRPC's side of one call."""

    def __init__(self) -> None:
        self.trailing: tuple[tuple[str, bytes], ...] = ()

    def set_trailing_metadata(self, metadata: tuple[tuple[str, bytes], ...]) -> None:
        self.trailing = metadata

    def abort(self, code: grpc.StatusCode, message: str) -> NoReturn:
        raise Aborted(code, message)


@pytest.fixture
def package() -> Things:
    return Things()


def ask(package: Package, method: str, request: Any, context: Context | None = None) -> Any:
    return getattr(Service(package), method)(request, context or Context())


def checked(package: Package, **news: Any) -> Any:
    return ask(package, "Check", provider_pb2.CheckRequest(urn=URN, news=to_struct(news)))


def create(package: Package, context: Context | None = None, *, preview: bool = False, **inputs: Any) -> Any:
    request = provider_pb2.CreateRequest(urn=URN, properties=to_struct(inputs), preview=preview)
    return ask(package, "Create", request, context)


def test_inputs_get_their_defaults(package: Things) -> None:
    answer = checked(package, name="it", parts=[{}], tags=None)

    assert not answer.failures
    assert from_struct(answer.inputs) == {
        "name": "it",
        "kind": "small",
        "parts": [{"side": "left"}],
    }


def test_check_reports_all_unsupported_properties_at_once(package: Things) -> None:
    answer = checked(package, name="it", parts=[{"side": "left"}, {"top": 1}], color="red")

    assert {failure.property for failure in answer.failures} == {"parts.top", "color"}


def test_unsupported_property_of_a_container_is_refused_with_another_way() -> None:
    ((_, reason),) = schema.check({}, {"workingDir": "/app"}, "Container")

    assert "WORKDIR" in reason


def test_check_accepts_unknown_values(package: Things) -> None:
    answer = checked(package, **dict.fromkeys(THING["properties"], UNKNOWN))
    assert not answer.failures


def test_preview_of_a_create_returns_the_inputs_and_creates_nothing(package: Things) -> None:
    answer = create(package, preview=True, name="it", size=UNKNOWN)
    assert from_struct(answer.properties) == {"name": "it", "size": UNKNOWN}
    assert not package.thing.now


def test_a_refresh_brings_inputs_up_to_date(package: Things) -> None:
    package.thing.now = {"name": "it", "size": 5, "kind": "big", "place": "there"}
    request = provider_pb2.ReadRequest(
        urn=URN,
        id="it",
        properties=to_struct({"name": "it", "size": 3, "kind": "small", "place": "here"}),
        inputs=to_struct({"name": "it", "size": 3, "kind": "small", "__defaults": ["kind"]}),
    )

    answer = ask(package, "Read", request)

    assert from_struct(answer.inputs) == {"name": "it", "size": 5, "kind": "big"}
    assert from_struct(answer.properties)["place"] == "there"
    assert answer.properties["__meta"] == '{"schema_version":"1"}'
    package.thing.now = {}
    assert not ask(package, "Read", request).id


def test_diff_of_a_replacement_asks_to_delete_first(package: Things) -> None:
    olds = to_struct({"name": "a", "size": 1})
    news = to_struct({"name": "b", "size": 2})
    answer = ask(package, "Diff", provider_pb2.DiffRequest(urn=URN, olds=olds, news=news))
    assert list(answer.diffs) == ["name", "size"]
    assert (list(answer.replaces), answer.deleteBeforeReplace) == (["name"], True)


def test_unfinished_create_reports_the_resources_id_and_the_reason(package: Things) -> None:
    package.thing.error = Unfinished("not up", "it", {"name": "it"})
    context = Context()
    with pytest.raises(Aborted, match="not up"):
        create(package, context, name="it")

    ((key, packed),) = context.trailing
    failed = provider_pb2.ErrorResourceInitFailed()
    assert status_pb2.Status.FromString(packed).details[0].Unpack(failed)
    assert (key, failed.id, list(failed.reasons)) == ("grpc-status-details-bin", "it", ["not up"])


def test_only_an_unexpected_error_is_reported_as_a_bug_with_a_traceback(
    package: Things, capsys: pytest.CaptureFixture[str]
) -> None:
    package.thing.error = ProviderError("no such place: choose another")
    with pytest.raises(Aborted) as aborted:
        create(package, name="it")
    assert aborted.value.args == (grpc.StatusCode.UNKNOWN, "no such place: choose another")
    assert not capsys.readouterr().err

    package.thing.error = KeyError("odd")
    with pytest.raises(Aborted, match=r"a bug in this plugin \(KeyError\)"):
        create(package, name="it")
    assert "Traceback" in capsys.readouterr().err


def test_provider_configuration_is_decoded_and_its_lists_are_normalized(package: Things) -> None:
    secret = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270", "value": "s"}
    config = {"servers": '["a", "b"]', "secret": secret, "version": "1.0.0"}
    ask(package, "Configure", provider_pb2.ConfigureRequest(args=to_struct(config)))
    assert package.config == {"servers": ["a", "b"], "secret": "s"}

    answer = ask(package, "CheckConfig", provider_pb2.CheckRequest(news=to_struct({"servers": '["a", "b"]'})))
    assert from_struct(answer.inputs) == {"servers": '["a","b"]'}


@pytest.mark.parametrize(("package", "version"), [(DockerPackage(), "5.1.1"), (KafkaPackage(), "3.13.3")])
def test_a_plugin_has_the_version_of_its_sdk(package: Package, version: str) -> None:
    assert ask(package, "GetPluginInfo", empty_pb2.Empty()).version == version
