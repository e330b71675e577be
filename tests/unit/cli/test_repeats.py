"""No repeated option is dropped in silence."""

import pytest
from typer.testing import CliRunner

from messaging.cli import context
from messaging.cli.main import app

CONNECTED = 77


@pytest.fixture
def run(monkeypatch):
    """Runs a command until it would connect."""

    def connect(_):
        raise SystemExit(CONNECTED)

    monkeypatch.setattr(context, "connect", connect)
    return lambda line: CliRunner().invoke(app, line.split(), catch_exceptions=False)


@pytest.mark.parametrize(
    "line",
    [
        "topic produce t --value a -vb",
        "group seek g --to=start --to end",
        "import --owner a --owner b",
        "-s a --env b topic list",
        "topic -s a -s b list",
        "topic list -s a -s b",
        "topic create t -c retention.ms=1 -c retention.ms=2",
    ],
)
def test_an_option_with_two_values_is_refused(run, line):
    result = run(line)

    assert result.exit_code == 2
    assert "takes one value" in result.stderr


@pytest.mark.parametrize(
    "line",
    [
        "-s a topic list -s a -s a -q -q --output=json -o json",
        "topic consume t --key a --key b --value a --value b -p 0 -p 1",
        "dlq replay t --key a --key b --class a --class b --where a --where b",
        "acl list -u a -u b",
        "topic produce t --key --value --value a",
        "topic create t -c retention.ms=1 -c segment.ms=2",
    ],
)
def test_filters_and_equal_values_may_be_repeated(run, line):
    result = run(line)

    assert (result.exit_code, result.stderr) == (CONNECTED, "")


def test_a_global_option_after_the_command_overrides_with_a_warning(run):
    result = run("-s a topic list -e b")

    assert result.exit_code == CONNECTED
    assert "overrides --stack" in result.stderr
