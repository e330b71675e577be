"""Writes the descriptors of the files that Confluent's registry has built in, for both clients.

Run `python -m tests.schema_cases.built_in_imports`; with `--check`, it only compares. The clients cannot load
the libraries themselves: Confluent's modules need its whole registry client, and in Python they would collide
with an application's own generated copies.
"""

import base64
import sys
from importlib import import_module
from pathlib import Path
from textwrap import wrap

ROOT = Path(__file__).parents[2]
GOOGLE_TYPES = (
    "calendar_period color date datetime dayofweek decimal expr fraction interval latlng money month "
    "phone_number postal_address quaternion timeofday"
)
MODULES = (
    "confluent_kafka.schema_registry.confluent.meta_pb2",
    "confluent_kafka.schema_registry.confluent.type.decimal_pb2",
    *(f"google.type.{name}_pb2" for name in GOOGLE_TYPES.split()),
)
ABOUT = """The files that Confluent's registry has built in, as base64 descriptors. Generated: do not edit.

`python -m tests.schema_cases.built_in_imports` takes them from the Python packages googleapis-common-protos
(Google LLC) and confluent-kafka (Confluent Inc.), both under the Apache License 2.0."""


def texts():
    """Returns the text of each generated file, by its path."""
    python = [f'"""{ABOUT}', '"""', "", "BUILT_IN = {"]
    node = ["/**", *(f" * {line}".rstrip() for line in ABOUT.splitlines()), " */", ""]
    node.append("export const BUILT_IN = new Map([")
    for module in MODULES:
        file = import_module(module).DESCRIPTOR
        text = base64.b64encode(file.serialized_pb).decode()
        python += [f'    "{file.name}": (', *(f'        "{line}"' for line in wrap(text, 100)), "    ),"]
        node.append(f'  ["{file.name}", "{text}"],')
    return {
        ROOT / "messaging/languages/protobuf/built_in.py": "\n".join([*python, "}", ""]),
        ROOT / "clients/node/src/protobuf/builtIn.ts": "\n".join([*node, "]);", ""]),
    }


if __name__ == "__main__":
    for path, wanted in texts().items():
        if "--check" not in sys.argv:
            path.write_text(wanted)
        elif path.read_text() != wanted:
            sys.exit(f"{path} is out of date: run `python -m tests.schema_cases.built_in_imports`")
