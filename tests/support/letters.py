"""Dead letters as a consumer writes them."""

import json

REASONS = ("no such device", "timeout of the database")


def write(platform, stream, count, *, replays=0, group="billing"):
    """Writes `count` dead letters to the stream's processing_error queue, with alternating reasons."""
    lines = []
    for number in range(count):
        headers = {
            "trace": str(number),
            "dlq.error.class": "processing_error",
            "dlq.error.message": REASONS[number % 2],
            "dlq.source.topic": stream,
            "dlq.source.partition": "0",
            "dlq.source.offset": str(number),
            "dlq.attempt": "1",
            "dlq.group": group,
        }
        headers |= {"dlq.replays": str(replays)} if replays else {}
        listed = [{"name": name, "value": value} for name, value in headers.items()]
        lines.append(json.dumps({"key": f"letter-{number}", "value": str(number), "headers": listed}))
    queue = f"{stream}.dlq.processing_error"
    platform.command("messaging", "topic", "produce", queue, "--records", text="\n".join(lines))
