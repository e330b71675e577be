"""A service that previews three platforms with the automation API, and prints why each was refused."""

import json
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import pulumi
from pulumi import automation

from messaging.components import KafkaPlatform, Stream


def sound(in_sync=2):
    kafka = KafkaPlatform("inline", environment="prod", port_offset=int(sys.argv[1]))
    Stream("orders", platform=kafka, owner="shop", purpose="Orders.", min_insync_replicas=in_sync)


def violated():
    sound(in_sync=1)


def transformed():
    def as_root(args):
        if args.type_.endswith(":Container"):
            return pulumi.ResourceTransformResult({**args.props, "user": "root"}, args.opts)
        return None

    pulumi.runtime.register_resource_transform(as_root)
    KafkaPlatform("inline", environment="dev", port_offset=int(sys.argv[1]))


def refusal(program):
    with tempfile.TemporaryDirectory() as state:
        variables = {"PULUMI_BACKEND_URL": f"file://{state}", "PULUMI_CONFIG_PASSPHRASE": "of a test"}
        options = automation.LocalWorkspaceOptions(env_vars=variables)
        try:
            automation.create_stack("test", "inline", program, opts=options).preview()
        except automation.CommandError as error:
            return str(error)
    return ""


def children():
    found = []
    for file in Path("/proc/self/task").glob("*/children"):
        with suppress(OSError):
            found += file.read_text().split()
    return found


verdicts = {program.__name__: refusal(program) for program in (violated, sound, transformed)}
sys.stdout.write(json.dumps(verdicts | {"children": children()}) + "\n")
