"""SpareNames: lets a resource have a name such as ``NAME~2`` while the state needs its own for another.

With names such as acl-0 and acl-1, one more entry in a list gives each URN its neighbour's object. Pulumi
prefers a URN to an alias, and a transform cannot rename. So the stack transform declines such a resource, and
offers a name under which this step sends it again. Without the step, the transform refuses the run.
"""

import copy
from collections.abc import Callable
from typing import Any

import grpc
import pulumi

from messaging.components.runtime import monitor
from messaging.components.runtime.monitor import Send, Step
from messaging.conventions.urns import Urn


class SpareNames:
    """The spare names of one run."""

    def __init__(self, urn_of: Callable[[Any], Urn]) -> None:
        self.left_out: set[Urn] = set()
        """The spare URNs that the engine has not created, as when ``--target`` has only the declared one."""
        self._urn_of = urn_of
        self._offers: dict[Urn, Urn | None] = {}
        """Has an entry for each request that waits for the engine's answer."""

    def start(self) -> None:
        """Adds the step to the monitor."""
        monitor.wrap(Step.SPARE_NAMES, RegisterResource=self._send)

    def can_rename(self, urn: Urn) -> bool:
        """Returns whether a resource has passed this step. A remote component's children do not."""
        return urn in self._offers

    def offer(self, urn: Urn, spare: Urn) -> None:
        """Names the URN under which to send a resource again, once the engine has failed it."""
        self._offers[urn] = spare

    def _send(self, send: Send, request: Any) -> Any:
        urn = self._urn_of(request)
        self._offers[urn] = None
        try:
            return send(request)
        except grpc.RpcError:
            if (spare := self._offers.get(urn)) is None:
                raise
        finally:
            self._offers.pop(urn, None)
        renamed = copy.deepcopy(request)
        renamed.name = spare.name
        response = send(renamed)
        has_no_id = request.custom and not (response.id or pulumi.runtime.is_dry_run())
        if has_no_id or getattr(response, "unknown", False):
            self.left_out.add(spare)
        return response
