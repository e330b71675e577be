"""Previews and `health` say if a recovery could not decrypt the backup's copy of the secrets."""

from types import SimpleNamespace

import pulumi
import pytest

from messaging.components.runtime import deployed, sdk, secrets_copy
from messaging.conventions import tokens
from messaging.operations.health.secrets_copy import is_outdated


@pytest.fixture
def preview(project, monkeypatch):
    """Returns the copy's input and the warnings, for a stack's file and the copies in its state."""

    def run(text, *copies, backend="s3://states"):
        warnings = []
        (project.folder / "Pulumi.dev.yaml").write_text(text)
        monkeypatch.setenv("PULUMI_BACKEND_URL", backend)
        monkeypatch.setattr(pulumi, "get_stack", lambda: "dev")
        monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
        monkeypatch.setattr(pulumi.log, "warn", warnings.append)
        monkeypatch.setattr(sdk, "is_inline", lambda: False)
        monkeypatch.setattr(deployed, "all_of", lambda _: copies)
        return secrets_copy.checked_encryption(), " ".join(warnings)

    return run


def test_a_preview_warns_only_of_pulumi_clouds_own_key(preview):
    cloud = "https://pulumi.example.org"

    assert "only Pulumi Cloud has" in preview("config: {}", backend=cloud)[1]
    assert not preview("encryptionsalt: a", backend=cloud)[1]
    assert not preview("encryptedkey: a", backend=cloud)[1]
    assert not preview("config: {}")[1]


@pytest.mark.parametrize("before", ["config: {}", "encryptionsalt: a"])
@pytest.mark.parametrize("after", ["encryptionsalt: b", "encryptedkey: b"])
def test_a_new_key_is_reported_until_the_copy_is_renewed(preview, project, before, after):
    for copy, is_old in ((preview(before)[0], True), (preview(after)[0], False), ({}, False)):
        resources = [{"type": tokens.SAVED_SECRETS, "outputs": copy}]

        assert ("former passphrase" in preview(after, copy)[1]) is is_old
        assert (
            is_outdated(SimpleNamespace(file=project.folder / "Pulumi.dev.yaml", resources=resources))
            is is_old
        )
