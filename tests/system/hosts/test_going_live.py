"""Follows docs/going-live.md from an empty folder to three hosts. Only addresses and keys are replaced."""

import re
from dataclasses import replace
from http.server import BaseHTTPRequestHandler

import pytest

from tests.support import backends, harness, machines, site_images, team_project
from tests.support.http_server import serving
from tests.support.recovery_site import PASSPHRASE, bucket
from tests.support.team_project import typed

pytestmark = [
    backends.NEEDS_S3,
    harness.needs("dockerd", "unshare", "nsenter", "ip", "sshd", "git", root=True),
    pytest.mark.timeout(1500),
]
PAGE = (harness.ROOT / "docs" / "going-live.md").read_text().partition("## Checklist")[0]
HERE = f"{machines.NETWORK}.1"


def webhook(calls):
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            calls.append(self.path)
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_):
            pass

    return Handler


def fill_in(file, s3):
    text = file.read_text()
    assert f"```yaml\n{text}```" in PAGE
    for shown, own in {
        "10.0.0.": f"{machines.NETWORK}.1",
        "acme-kafka": backends.BUCKET,
        "https://s3.example.org": s3["url"],
        "kafka-backup": s3["AWS_ACCESS_KEY_ID"],
    }.items():
        text = text.replace(shown, own)
    file.write_text(text)


def test_the_page_leads_to_a_healthy_platform_that_a_clone_can_check(tmp_path):
    commands = "".join(re.findall(r"(?s)```sh\n(.*?)```", PAGE)).splitlines()
    assert len(commands) <= 8
    new, *preparing, up, health = commands
    source = "local" if site_images.are_built() else "registry"
    project = team_project.empty(tmp_path, PULUMI_CONFIG_PASSPHRASE=PASSPHRASE, MESSAGING_IMAGE_SOURCE=source)
    project.command("pulumi", "version")  # gets the plugins: the hosts' network reaches nothing else
    calls = []
    with machines.reached_by_ssh(tmp_path, 3), bucket(HERE) as s3, serving(webhook(calls), HERE) as port:
        project.environment |= {name: value for name, value in s3.items() if name.startswith("AWS_")}
        answers = [s3["AWS_SECRET_ACCESS_KEY"], *(f"http://{HERE}:{port}/{to}" for to in ("alert", "beat"))]
        typed(project, re.sub(r"s3://[^']+", s3["PULUMI_BACKEND_URL"], new))
        fill_in(project.root / "Pulumi.prod.yaml", s3)
        replace(project, stack="prod").allow_plain_store(s3["url"])
        for line in preparing:
            typed(project, line, text=answers.pop(0) if "--secret" in line else None)

        deployed = typed(project, f"{up} --yes", timeout=900)

        print(deployed.text, typed(project, health).text)  # noqa: T201 - what a reader sees
        assert "live-restore is off on host a, host b, host c" in deployed.text
        assert not re.search(r"reach nobody|\.site\.yaml", deployed.text)
        assert not (project.root / ".pulumi" / "stacks").exists()
        harness.wait_for(lambda: "/beat" in calls, "the heartbeat", 180)
        status = "messaging backup status --stack prod"
        harness.wait_for(lambda: not typed(project, status, check=False).code, "a point", 180, pause=5)

        team_project.commit(project.root)
        typed(project, "git clone --quiet . ../clone && cp -P .venv ../clone")
        drift = typed(replace(project, root=tmp_path / "clone"), "messaging ci drift --stack prod")
        assert "✅" in drift.out
