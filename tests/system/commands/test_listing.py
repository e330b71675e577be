"""`topic list` and `dlq show` on a stream with dead letters."""

import json

from tests.support import letters

STREAM = "audit-logs"


def test_topic_list_counts_dead_letters_and_dlq_show_filters_them_by_error(platform):
    def run(*words):
        return platform.command("messaging", *words).out

    letters.write(platform, STREAM, 3)

    (_, row) = run("topic", "list", "audit*").splitlines()
    assert (row.split()[0], row.split()[-1]) == (STREAM, "3")
    assert len(run("topic", "list", "audit*", "--all").splitlines()) == 6
    assert len(json.loads(run("topic", "list", "audit*", "-o", "json"))) == 5
    assert "audits*" in platform.command("messaging", "topic", "list", "audits*").err

    shown = run("dlq", "show", STREAM, "--where", "timeout")
    assert [line.split()[1] for line in shown.splitlines() if line.startswith("  key")] == ["letter-1"]
    (letter,) = run("dlq", "show", STREAM, "--where", "timeout", "-o", "json").splitlines()
    assert json.loads(letter)["key"] == "letter-1"

    run("dlq", "purge", STREAM, "--yes")
