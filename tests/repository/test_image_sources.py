"""Tests rely only on what both sources of images have, unless their shard needs built images.

The workflows run them on public images. This reads their source, so it finds what a function or its module's
constants spell out. A function that asks `are_built()` is trusted to handle both sources.
"""

import ast
import re
from collections.abc import Iterator

import pytest
import yaml

from messaging.config.sources import PINS_FILE
from messaging.images.catalogue import IMAGES
from tests.runner.table import ROOT, SHARDS, owners

FOLDERS = ("support", "system")
SHARED_ROLES = yaml.safe_load((ROOT / PINS_FILE).read_text()).keys() & {
    image.site_key for image in IMAGES.values()
}
BUILT_TOOLS = "awk|curl|gzip|jq|nc|openssl|perl|tar"
"""Not in Confluent's Kafka image, which has little besides bash, coreutils, findutils, procps and Java."""
IN_CONTAINER = re.compile(
    r"\.execute\([^)]|exec_run\(|run_once\(|containers\.(run|create)\(|'docker', '(exec|run)'"
)


def faults(source: str) -> Iterator[str]:
    """Yields what a module uses that only built images have."""
    module = ast.parse(source)
    constants = {ast.unparse(node.targets[0]): node for node in module.body if isinstance(node, ast.Assign)}
    has_console = re.search(r"use_console\(\)|page_is_kafka_ui\(\)|product\W+console", source)
    for statement in module.body:
        names = {node.id for node in ast.walk(statement) if isinstance(node, ast.Name)}
        code = "\n".join(
            map(ast.unparse, [statement, *(constants[name] for name in names & constants.keys())])
        )
        if "are_built()" in code:
            continue
        missing = set(re.findall(r"images_in_use\(\)\['(\w+)'\]", code)) - SHARED_ROLES
        missing.update(re.findall(r"/opt/(?:kafka|apicurio|console)", code))
        missing.update(re.findall(rf"docker exec \S+ ({BUILT_TOOLS})\b", code))
        if IN_CONTAINER.search(code):
            missing.update(re.findall(rf"""['";&|] *({BUILT_TOOLS})[ ']""", code))
            if re.search(r"(container|execute)\('(kafka(-ui|-\d)?|schema-registry)(-dev)?'", code):
                missing.update(re.findall("python3", code))
        if "/clusters/" in code and not has_console:
            missing.add("the console")
        yield from (f"line {statement.lineno}: {name}" for name in sorted(missing))


def needs_built_images(file: str) -> bool:
    """Whether all shards with tests of this file need built images. False for a module of helpers."""
    shards = [*owners(file), *(shard for shard in SHARDS if file in shard.paths)]
    return bool(shards) and all("built-images" in shard.needs for shard in shards)


def test_tests_of_shards_that_get_public_images_use_nothing_of_the_built_ones():
    files = [file.relative_to(ROOT) for folder in FOLDERS for file in (ROOT / "tests" / folder).rglob("*.py")]
    checked = [file for file in files if not needs_built_images(file.as_posix())]

    assert len(checked) > len(files) / 2
    assert [f"{file}, {fault}" for file in checked for fault in faults((ROOT / file).read_text())] == []


@pytest.mark.parametrize(
    ("source", "named"),
    [
        ('images_in_use()["console"]', "console"),
        ('images_in_use()["grafana"]', "grafana"),
        ('platform.execute("kafka-dev", "curl", address)', "curl"),
        ('platform.shell("docker exec kafka-dev awk 1")', "awk"),
        ('PACK = "cd /data; tar c ."\ndef pack(): run_once(image, ["-c", PACK])', "tar"),
        ('containers.run(platform.container("kafka-ui").image, entrypoint="python3")', "python3"),
        ('mount(bind="/opt/kafka/classpath")', "/opt/kafka"),
        ('get(f"{page}/clusters/{name}/monitoring")', "the console"),
    ],
)
def test_check_names_a_role_tool_or_path_that_only_one_image_source_has(source, named):
    (fault,) = faults(source)

    assert fault.endswith(f": {named}")
