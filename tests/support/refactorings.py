"""Generates sequences of renames, moves, splits and removals for `refactored_program.py`."""

import copy
import random

from tests.support.refactored_program import CATALOGUE

PARENTS = ("", "Service", "Domain")
SERVICES = ("checkout", "mailer")


def first_layout(arguments, prefix=""):
    """Two streams and two clients. A team's stack has neither catalogue, quotas nor plain resources."""
    is_team = "access" in arguments
    listed = "" if is_team else CATALOGUE
    return {
        "prefix": prefix,
        "name": "shop",
        "place": "",
        "aliases": [],
        "arguments": arguments,
        "deleted": [],
        "streams": {
            f"{prefix}orders": {"label": "orders", "place": "", "partitions": 2},
            f"{prefix}audit": {"label": "audit", "place": listed, "partitions": 2},
        },
        "clients": {
            "checkout": {"label": "checkout", "place": "", "produce": [f"{prefix}or*", f"{prefix}au*"]},
            "mailer": {"label": "mailer", "place": listed, "produce": [f"{prefix}au*"]},
        },
        "quotas": {} if is_team else {f"{prefix}loader": f"{prefix}audit"},
        "acls": [] if is_team else [["checkout", f"{prefix}or*"], ["mailer", f"{prefix}raw*"]],
        "topics": [] if is_team else [f"{prefix}raw", f"{prefix}cooked"],
        "plain_place": "",
    }


def declared(layout):
    """What Kafka and the registry must have. Of the ACLs, these are the services' rights to write."""
    streams = layout["streams"]
    plain = [] if "access" in layout["arguments"] else [*layout["topics"], f"{layout['prefix']}notes"]
    rights = [(name, prefix) for name, client in layout["clients"].items() for prefix in client["produce"]]
    return {
        "topics": {*streams, *(f"{topic}.dlq" for topic in streams), *plain},
        "subjects": {f"{topic}-value" for topic in streams},
        "quotas": {client for client, topic in layout["quotas"].items() if topic in streams},
        "acls": set() if "access" in layout["arguments"] else {*rights, *map(tuple, layout["acls"])},
    }


def must_be_refused(before, after):
    """Whether a step removes a stream without naming it in `deleted`. Every other one must work."""
    return bool(before["streams"].keys() - after["streams"].keys() - {*after["deleted"]})


class Refactorings:
    """Edits layouts at random."""

    def __init__(self, seed):
        self._random = random.Random(seed)  # noqa: S311 - no secrets
        self._pick = lambda values: self._random.choice([*values])
        self._deck = []

    def step(self, before, edits=3):
        """Returns a layout after several edits, and their names. All kinds come up before one repeats."""
        layout = copy.deepcopy(before) | {"aliases": [], "deleted": []}
        names = []
        for _ in range(edits):
            if not self._deck:
                self._deck = [name for name in dir(self) if name.startswith("edit_")]
                self._random.shuffle(self._deck)
            names.append(self._deck.pop())
            getattr(self, names[-1])(layout)
        if layout["name"] != before["name"] and self._pick((True, False)):
            layout["aliases"] = [before["name"]]
        return layout, names

    def _word(self):
        return f"w{self._random.randrange(10**6)}"

    def _move(self, item, places=PARENTS, key="place"):
        item[key] = self._pick(place for place in places if place != item[key])

    def _places(self, layout):
        return PARENTS if "access" in layout["arguments"] else (*PARENTS, CATALOGUE, CATALOGUE)

    def edit_rename_platform(self, layout):
        self._move(layout, ("shop", "events", "shop-eu"), "name")

    def edit_move_platform(self, layout):
        self._move(layout)

    def edit_move_stream(self, layout):
        self._move(self._pick(layout["streams"].values()), self._places(layout))

    def edit_move_client(self, layout):
        self._move(self._pick(layout["clients"].values()), self._places(layout))

    def edit_rename_component(self, layout):
        self._pick([*layout["streams"].values(), *layout["clients"].values()])["label"] = self._word()

    def edit_split_stream(self, layout):
        """A successor takes a stream's logical name."""
        old = self._pick(layout["streams"].values())
        layout["streams"][layout["prefix"] + self._word()] = dict(old)
        old["label"] = self._word()

    def edit_split_client(self, layout):
        """Divides the rights anew between the services."""
        for client in layout["clients"].values():
            chosen = self._random.sample(["or*", "au*", "raw*"], self._pick((1, 2)))
            client["produce"] = [layout["prefix"] + prefix for prefix in chosen]

    def edit_move_quota(self, layout):
        for client, topic in layout["quotas"].items():
            layout["quotas"][client] = self._pick(sorted(layout["streams"].keys() - {topic}) or [topic])

    def edit_remove_stream(self, layout):
        if len(layout["streams"]) > 1:
            topic = self._pick(layout["streams"])
            del layout["streams"][topic]
            layout["deleted"] += self._pick(([topic], []))

    def edit_move_plain_resources(self, layout):
        self._move(layout, key="plain_place")

    def edit_add_plain_resources(self, layout):
        """Declares a client's ACL once more, and a new topic. The others' logical names shift."""
        if "access" not in layout["arguments"]:
            service = self._pick(SERVICES)
            layout["acls"].insert(0, [service, self._pick(layout["clients"][service]["produce"])])
            layout["topics"].insert(0, layout["prefix"] + self._word())

    def edit_remove_plain_resources(self, layout):
        del layout["acls"][:1], layout["topics"][:1]
