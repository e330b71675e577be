"""Two threads of one process can import the same libraries at the same moment."""

import subprocess
import sys

import pytest

from tests.support.closed_port import CLOSED_URL

PROGRAM = """
import importlib.abc, sys, threading

importing, finished = threading.Event(), threading.Event()
{imports}


class Slow(importlib.abc.MetaPathFinder):
    def find_spec(self, name, path, target=None):
        if name == {module!r} and not importing.is_set():
            importing.set()
            finished.wait(0.3)


def second():
    importing.wait(20)
    {second}
    finished.set()


sys.meta_path.insert(0, Slow())
failures = []
threading.excepthook = lambda failed: failures.append(repr(failed.exc_value))
threads = [threading.Thread(target=second), threading.Thread(target=lambda: __import__("docker"))]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join(20)
assert importing.is_set(), "no import was held up"
assert failures or not any(thread.is_alive() for thread in threads), "a thread hangs"
sys.exit("; ".join(failures) or 0)
"""
REGISTRY = (
    "from messaging.registry.client import RegistryClient",
    f"RegistryClient({CLOSED_URL!r})",
)
ENGINE = (
    "from messaging.docker.docker_engine import DockerEngineError, connected",
    """try:
        with connected("unix:///nowhere"):
            pass
    except DockerEngineError:
        pass""",
)


@pytest.mark.parametrize("module", ["docker", "requests", "urllib3"])
@pytest.mark.parametrize("second", [REGISTRY, ENGINE], ids=["schema registry", "docker engine"])
def test_threads_that_load_the_same_libraries_do_not_disturb_each_other(module, second):
    imports, action = second
    program = PROGRAM.format(module=module, imports=imports, second=action)

    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=False
    )

    assert (done.returncode, done.stderr) == (0, "")
