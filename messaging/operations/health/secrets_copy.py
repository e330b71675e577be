"""Tells whether the backup's copy of the secrets would serve a recovery."""

from collections.abc import Iterator

from messaging.cluster.findings import Finding
from messaging.conventions import tokens
from messaging.operations.health.answers import Answers
from messaging.stack import Stack, encryption


def is_outdated(stack: Stack) -> bool:
    """Returns whether the stack has got another passphrase or key since the copy was made."""
    copies = [item.get("outputs") or {} for item in stack.resources if item["type"] == tokens.SAVED_SECRETS]
    return bool(copies) and encryption.has_changed(stack.file, copies)


def judge(answers: Answers) -> Iterator[Finding]:
    """Yields a finding for such a copy."""
    if answers.has_outdated_secrets:
        cure = f"pulumi up --stack {answers.stack}"
        yield Finding(kind="backup-secrets", subject="backup", cause=encryption.OUTDATED_COPY, cure=cure)
