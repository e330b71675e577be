"""The client for Node.js as an application installs it from the repository."""

import json
import subprocess

import pytest

from tests.support import harness

pytestmark = harness.needs("git", "node", "npm")
PROGRAM = """
import { Producer } from "iot-platform-messaging";
import { message } from "iot-platform-messaging/testing";

const producer = new Producer({ "bootstrap.servers": "a mock cluster", "test.mock.num.brokers": 1 });
// @ts-expect-error A message is bytes here, and the types know it.
export const wrong = () => producer.sendBytes("readings", 21.5);
producer.sendBytes("readings", Buffer.from(String(message(21.5).value))).then(async (offset: string) => {
  await producer.close();
  console.log(`sent: ${offset}`);
});
"""
OPTIONS = {"module": "node16", "target": "es2022", "strict": True, "skipLibCheck": True, "types": ["node"]}


@pytest.fixture
def application(tmp_path):
    (tmp_path / "package.json").write_text('{"name": "application", "private": true}')
    (tmp_path / "tsconfig.json").write_text(json.dumps({"compilerOptions": OPTIONS, "files": ["app.ts"]}))
    (tmp_path / "app.ts").write_text(PROGRAM)
    return tmp_path


@pytest.fixture
def repository(tmp_path_factory):
    """What is committed of the package, without the history, which npm would copy three times."""
    folder = tmp_path_factory.mktemp("repository")
    archive = folder / "package.tar"
    run(harness.ROOT, "git", "archive", "--output", archive, "HEAD", "package.json", "clients/node")
    run(folder, "tar", "--extract", "--file", archive)
    archive.unlink()
    run(folder, "git", "init", "--quiet")
    run(folder, "git", "add", ".")
    author = ("-c", "user.name=test", "-c", "user.email=test@example.org")
    run(folder, "git", *author, "commit", "--quiet", "--message", "The package")
    return folder


def run(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{done.stdout}{done.stderr}"
    return done.stdout


def test_a_typescript_application_installs_it_and_sends_a_message(application, repository):
    own = json.loads((repository / "clients" / "node" / "package.json").read_text())
    compiler = [
        f"{name}@{version}" for name, version in own["devDependencies"].items() if name != "@bufbuild/buf"
    ]

    run(application, "npm", "install", "--no-audit", "--no-fund", f"git+file://{repository}", *compiler)
    run(application, "npx", "tsc")

    assert run(application, "node", "app.js") == "sent: 0\n"
