"""A development platform with a small catalogue, for tests that follow the advice of messages."""

import json
import re
import shutil

import yaml

from messaging.stack import Stack

TOPIC = "doors"
USER = "gate"


class Site:
    """A platform with one stream, its checkout, and an operator's ways around Pulumi."""

    def __init__(self, workspace):
        self.workspace = workspace
        self.schemas = workspace.root / "schemas"
        shutil.rmtree(self.schemas)
        self.schemas.mkdir()
        size = {"partitions": 1, "retention": "7d"}
        self.entry = {
            "owner": "lab",
            "purpose": "Who came in.",
            "key": "string",
            "value": "door.avsc",
            "compatibility": "BACKWARD",
            "volume": "low",
            "environments": {"dev": dict(size), "prod": dict(size)},
            "deadLetters": {"queues": "none"},
            "access": {"produce": [USER], "consume": ["guard"]},
            "quotas": {USER: {"produce": "1m"}},
        }
        self.fields = [{"name": "id", "type": "string"}]
        self.catalogue = {"streams": {TOPIC: self.entry}}
        self.save()

    def save(self):
        (self.schemas / "streams.yaml").write_text(yaml.safe_dump(self.catalogue))
        (self.schemas / "door.avsc").write_text(
            json.dumps({"type": "record", "name": "Door", "fields": self.fields})
        )

    def messaging(self, *words, **options):
        return self.workspace.command("messaging", *words, **options)

    def connect(self):
        """Opens the operator's connection, which is a super user's."""
        return Stack(self.workspace.root, "dev").connect()

    def forget(self, pattern, *, is_pending=False):
        """Takes the resources whose URN matches out of the state, as if a killed run had created them."""
        # Not by `pulumi stack import`, which drops pending operations.
        file = self.workspace.root / ".pulumi" / "stacks" / "messaging" / "dev.json"
        stored = json.loads(file.read_text())
        state = stored["checkpoint"]["latest"]
        resources = state["resources"]
        gone = [item for item in resources if re.search(pattern, item["urn"])]
        assert gone, pattern
        urns = {item["urn"] for item in gone}
        resources[:] = [item for item in resources if item not in gone]
        for item in resources:
            for needed in (item.get("dependencies", []), *item.get("propertyDependencies", {}).values()):
                needed[:] = [urn for urn in needed or () if urn not in urns]
        if is_pending:
            unfinished = ({key: item[key] for key in item.keys() - {"id", "outputs"}} for item in gone)
            state["pending_operations"] = [{"type": "creating", "resource": item} for item in unfinished]
        file.write_text(json.dumps(stored))


def refusal(site, *options):
    """The text of an update whose preview has stopped it."""
    run = site.workspace.up(*options, check=False)
    assert run.code, run.text
    assert "Updating (" not in run.text, f"it failed halfway: {run.text}"
    assert "Traceback" not in run.text
    return run.text
