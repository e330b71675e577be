"""The catalogues and stack files that the manual shows, as projects that production's policies can check."""

import json
import re
import textwrap
from dataclasses import dataclass

import yaml

from messaging.plugins.cli import find
from messaging.security import certificates
from messaging.streams import schema_history
from messaging.streams.catalogue import loading as catalogue
from tests.support import harness

NO_ENGINE = "unix:///nowhere/docker.sock"
_BLOCK = re.compile(r"(?ms)^ *```yaml\n(.*?)^ *```|^cat >>? schemas/streams\.yaml <<'END'\n(.*?)^END")
_RECOMMENDED = harness.ROOT / "examples" / "production" / "Pulumi.prod.yaml"
_SECTIONS = {"streams", "topics", "types", "deleted", "services", "include", "stacks", "defaults"}


@dataclass(frozen=True)
class Example:
    """One block of a page: keys of a stack's configuration, or sections of the catalogue."""

    name: str
    config: dict
    catalogue: dict

    @property
    def is_existing(self):
        """Whether it is about a cluster that somebody else runs."""
        return self.name.startswith("existing-kafka")

    @property
    def is_remote(self):
        """Whether it names other machines."""
        return "ssh://" in json.dumps(self.config)


def examples():
    """The manual's examples. Host addresses become loopback ones, so that no test contacts a real host."""
    collected = []
    folders = (harness.ROOT, harness.ROOT / "docs", harness.ROOT / "docs" / "reference")
    for page in (page for folder in folders for page in sorted(folder.glob("*.md"))):
        prefix = "reference-" if page.parent.name == "reference" else ""
        for number, (block, appended) in enumerate(_BLOCK.findall(page.read_text()), 1):
            if block == _RECOMMENDED.read_text():
                continue  # it needs a store: tests/system/hosts/test_going_live.py deploys it
            text = re.sub(r"bindAddress: 10\.0\.0\.\d+", "bindAddress: 0.0.0.0", block or appended)
            document = yaml.safe_load(textwrap.dedent(text).replace("10.0.0.", "127.0.0.1"))
            name = f"{prefix}{page.stem}-{number}"
            if appended and not document.keys() <= _SECTIONS:
                document = {"streams": document}
            if "access" in document:
                document = {"streams": {"sensor-data": document}}
            config = document.get("config", document) if isinstance(document, dict) else {}
            if config := {key: value for key, value in config.items() if key.startswith("messaging:")}:
                collected.append(Example(name, config, {}))
            elif isinstance(document, dict) and document.keys() <= _SECTIONS:
                collected.append(Example(name, {}, document))
            else:
                is_other = "messaging:" not in text and "environments:" not in text
                assert is_other, f"{name} is neither a catalogue nor a stack's file"
    return collected


def merged(old, new):
    """Two documents as one; the second has priority."""
    if isinstance(old, dict) and isinstance(new, dict):
        return old | {key: merged(old.get(key), value) for key, value in new.items()}
    return new


def edit(file, change):
    """Merges a document into a YAML file."""
    file.write_text(yaml.safe_dump(merged(yaml.safe_load(file.read_text()), change), sort_keys=False))


def production(folder):
    """A copy of the project with a new production stack, and neither a Docker engine nor SSH in reach."""
    commands = folder / "bin"
    commands.mkdir(parents=True)
    (commands / "ssh").write_text(
        "#!/bin/sh\necho 'ssh: connect to host: Connection refused' >&2\nexit 255\n"
    )
    (commands / "ssh").chmod(0o755)
    environment = {"DOCKER_HOST": NO_ENGINE, "PULUMI_CONFIG_PASSPHRASE": "of this test"}
    project = harness.new_workspace(folder, "judged", stack="prod", environment=environment)
    project.environment["PATH"] = f"{commands}:{project.variables()['PATH']}"
    return project


def apply(project, shown):
    """Writes examples into a project, with the files and secrets that their pages tell the reader to add."""
    schemas = project.root / "schemas"
    stack = project.root / "Pulumi.prod.yaml"
    for example in shown:
        edit(stack, {"config": example.config | {"messaging:environment": "prod"}})
        edit(schemas / catalogue.FILE, example.catalogue)
    edit(stack, {"config": {"messaging:instance": project.instance, "messaging:portOffset": project.offset}})
    _complete_catalogue(schemas)
    config = yaml.safe_load(stack.read_text())["config"]
    if "certificate" in (security := config.get("messaging:security", {})):
        _write_certificates(project.root, security)
    for receiver in config.get("messaging:monitoring", {}).get("receivers", ()):
        path = f"messaging:receiverSecrets.{receiver}"
        project.pulumi("config", "set", "--secret", "--path", path, text="https://hooks.invalid/secret")
    if "messaging:mqtt:" in (project.root / f"Pulumi.{project.stack}.yaml").read_text():
        project.pulumi("config", "set", "--secret", "messaging:mqttPassword", text="of this test")


_PROTO = 'syntax = "proto3"; message Meter { string id = 1; }'
_JSON = '{"properties": {"id": {"type": "string"}}, "additionalProperties": false}'


def _complete_catalogue(schemas):
    file = schemas / catalogue.FILE
    document = yaml.safe_load(file.read_text())
    # One page adds a stream and later removes it: here, both happen to different streams.
    document["deleted"] = [f"former-{name}" for name in document.get("deleted", ())]
    file.write_text(yaml.safe_dump(document, sort_keys=False))
    for name in (*(entry["value"] for entry in document["streams"].values()), *document.get("types", ())):
        (schemas / name).parent.mkdir(exist_ok=True)
        if not (schemas / name).exists() and not name.endswith(".avsc"):
            (schemas / name).write_text(_PROTO if name.endswith(".proto") else _JSON)
        elif not (schemas / name).exists():
            field = {"name": "id", "type": "string", "doc": "Which one."}
            title = (schemas / name).stem.title().replace("-", "")
            record = {"type": "record", "name": title, "doc": "An example.", "fields": [field]}
            (schemas / name).write_text(json.dumps(record))
    for subject in catalogue.load(schemas).subjects:
        if not schema_history.versions(schemas, subject.name):
            schema_history.record(schemas, subject, 1)


def _write_certificates(root, security):
    signer = certificates.authority("of this test", days=90)
    own = certificates.issue(signer, "kafka", names=["localhost", "127.0.0.1"], days=60)
    for key, text in (("certificate", own.key + own.certificate), ("authority", signer.certificate)):
        (root / security[key]).parent.mkdir(exist_ok=True)
        (root / security[key]).write_text(text)


def violations(project):
    """Previews with the policy pack, which must finish; returns the mandatory violations by policy."""
    streaming = {"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
    run = project.pulumi("preview", "--json", check=False, environment=streaming)
    events = [json.loads(line) for line in run.out.splitlines()]
    by_policy = {}
    for event in (event["policyEvent"] for event in events if "policyEvent" in event):
        if event["enforcementLevel"] == "mandatory":
            by_policy.setdefault(event["policyName"], []).append(event["message"])
    diagnostics = [event["diagnosticEvent"]["message"] for event in events if "diagnosticEvent" in event]
    assert (run.code == 0) == (not by_policy), (diagnostics, run.err)
    assert any(event.get("summaryEvent", {}).get("PolicyPacks") for event in events), (diagnostics, run.err)
    return by_policy


def plain_pulumi(project, *arguments):
    """Runs the CLI itself, as a `pulumi` on PATH is run: nothing loads the policy pack."""
    home = project.root / ".home"
    homes = [*home.glob("messaging/*")] if find.STAND_INS.is_dir() else []
    environment = {"PULUMI_BACKEND_URL": project.root.as_uri(), "PULUMI_SKIP_UPDATE_CHECK": "true"}
    environment["PULUMI_HOME"] = str(homes[0] if homes else home)
    cli = str(find.chosen({}))
    return project.command(cli, *arguments, "--stack", project.stack, check=False, environment=environment)


def missing_lines(shown, run):
    """Lines that a page shows and a run has not printed. `...` stands for anything; widths do not matter."""
    printed, expected = ([" ".join(line.split()) for line in text.splitlines()] for text in (run.text, shown))
    patterns = {line: re.escape(line).replace(r"\.\.\.", ".*") for line in expected}
    return [line for line, pattern in patterns.items() if not re.search(pattern, "\n".join(printed))]
