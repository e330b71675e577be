"""The application of docs/clients.md, as a reader saves it beside a checkout."""

import re
import shutil
import subprocess

from tests.support import harness

GUIDE = (harness.ROOT / "docs" / "clients.md").read_text()
_SCHEMA_FILE = r"(?ms)^cat >>? schemas/\S+ <<'END'\n.+?^END\n"


def section(heading):
    """The guide's text from a heading to the next one."""
    return re.split(r"(?m)^##+ ", GUIDE.partition(f"## {heading}\n")[2])[0]


def save_programs(folder):
    """Saves each block whose first line names a file."""
    folder.mkdir(exist_ok=True)
    for program, name in re.findall(r"(?ms)^```\w+\n((?:#|//) (\S+\.\w+)\n.+?)^```$", GUIDE):
        (folder / name).write_text(program)


def application(parent):
    """Returns the application's folder with its handles, beside a `messaging` with the pages' streams."""
    checkout, folder = parent / "messaging", parent / "doors"
    (checkout / "schemas").mkdir(parents=True)
    (checkout / "schemas" / "streams.yaml").write_text("streams:\n")
    shutil.copy(harness.ROOT / "Pulumi.yaml", checkout)
    save_programs(folder)
    (folder / "package.json").write_text('{"type": "module"}')
    (folder / "node_modules").mkdir()
    (folder / "node_modules" / "iot-platform-messaging").symlink_to(harness.ROOT / "clients" / "node")
    tutorial = (harness.ROOT / "docs" / "tutorial.md").read_text()
    commands = [*re.findall(_SCHEMA_FILE, tutorial + GUIDE), "messaging schema record"]
    commands += re.findall(r"(?m)^messaging generate .+", GUIDE)
    script = "\n".join([f"PATH={harness.BIN}:$PATH", *commands])
    subprocess.run(["sh", "-ec", script], cwd=checkout, check=True)
    return folder
