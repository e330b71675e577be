"""ContainerHealthy: makes the service's next container, and the update's end, wait for a healthy container.

So two containers of a service never stop together or race to create their shared data, and a command that
runs right after an update can reach them.
"""

from typing import Any, NamedTuple

from messaging.components.dynamic.advice import docker
from messaging.components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, notify_waiting
from messaging.docker.commands import health
from messaging.docker.docker_engine import DockerEngineError, connected
from messaging.texts.phrases import phrase, stack_key
from messaging.waiting import until

READY_SECONDS = 180.0
PROGRESS_SECONDS = 30.0


class _State(NamedTuple):
    health: str
    restarts: int = 0

    @property
    def restarts_text(self) -> str:
        times = "once" if self.restarts == 1 else f"{self.restarts} times"
        return f", and has restarted {times}" if self.restarts else ""


class ContainerHealthyProvider(EmptyProvider):
    """Waits whenever the container changes."""

    ignored_inputs = ("timeoutSeconds",)

    def apply(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Waits until the container is healthy."""
        name = str(news["container"])
        seconds = float(news.get("timeoutSeconds", READY_SECONDS))
        state = until(
            lambda: _state(name, news["dockerHost"]),
            done=lambda state: state.health == "healthy",
            seconds=seconds,
            progress=lambda state, waited: notify_waiting(
                f"for {name}", waited, f"it is {state.health}{state.restarts_text}"
            ),
            every=PROGRESS_SECONDS,
        )
        if state.health != "healthy":
            raise Refusal(
                phrase(
                    f"{name} is {state.health} {seconds:.0f} s after its start{state.restarts_text}, "
                    "so the update stops here. "
                    f"Its log says why: {docker(news['dockerHost'])} logs {name} --tail 50. "
                    "Then run the same command again. A host that is only slow needs a longer ",
                    stack_key("cluster.readyTimeout"),
                )
            )


class ContainerHealthy(DynamicResource, provider=ContainerHealthyProvider):
    """A healthy container."""


def _state(name: str, docker_host: str) -> _State:
    try:
        with connected(docker_host) as client:
            restarts = client.inspect_container(name).get("RestartCount", 0)
            return _State(health(client, name) or "without a health check", restarts)
    except DockerEngineError as error:
        return _State(f"unreachable ({error})")
