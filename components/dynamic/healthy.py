"""ContainerHealthy: stands between two containers of a kind, so that they neither start nor stop together.

It waits until the first is healthy, when that is made and whenever it has become another; only then the
second may be made or replaced. Of two that begin at once, both would make what they share, and one would
fail.
"""

from typing import Any

from components.dynamic.provider import DynamicResource, EmptyProvider, Refusal, Wait
from messaging.docker_engine import EngineError, connected, health

READY_SECONDS = 180.0
PAUSE_SECONDS = 0.5
FIRST_WORD_SECONDS = 30.0


class ContainerHealthyProvider(EmptyProvider):
    """Waits whenever the container is another one."""

    def do(self, _olds: dict[str, Any], news: dict[str, Any]) -> None:
        """Waits until the container is healthy."""
        name, wait = str(news["container"]), Wait(FIRST_WORD_SECONDS)
        while (state := _health(name, news["dockerHost"])) != "healthy":
            if wait.seconds > READY_SECONDS:
                raise Refusal(
                    f"{name} is {state} {READY_SECONDS:.0f} s after its start, so the next container "
                    f"of its kind was not replaced. Its log says why: docker logs {name} --tail 50. "
                    "Then run `pulumi up` again"
                )
            wait.go_on(PAUSE_SECONDS, f"waiting for {name}", f"it is {state}")


class ContainerHealthy(DynamicResource, provider=ContainerHealthyProvider):
    """Stands for a container that does its work again; one with another id is waited for anew."""


def _health(name: str, docker_host: str) -> str:
    try:
        with connected(docker_host) as client:
            return health(client, name) or "unwatched"
    except EngineError as error:
        return f"not to be seen: {error}"
