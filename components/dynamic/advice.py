"""Completes the commands in a provider's messages, so that they can be pasted."""

import re
import shlex

_COMMAND = re.compile(r"`((?:messaging|pulumi) [^`]+)`")


def with_stack(message: str, stack: str) -> str:
    """Add ``--stack`` to each `pulumi` and `messaging` command in backticks that has none."""

    def complete(match: re.Match[str]) -> str:
        return match[0] if "--stack" in match[1] else f"`{match[1]} --stack {shlex.quote(stack)}`"

    return _COMMAND.sub(complete, message) if stack else message
