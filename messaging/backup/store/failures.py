"""Explains the failures of a store, from obstore's long messages. Pure."""

import html
import os
import re

from messaging.backup.store.errors import AwayError, StoreError
from messaging.backup.store.location import Location

_LONGEST_REASON = 200
_CAUSES = (
    (r"NoSuchBucket", "has no bucket {bucket}: create it, or correct the name"),
    (
        r"RequestTimeTooSkewed",
        "refuses requests because its clock and this machine's differ: set the clocks",
    ),
    (
        r"InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken|401 Unauthorized",
        "refuses the login: check the access key {key} and its secret",
    ),
    (
        r"AuthorizationHeaderMalformed|PermanentRedirect|redirect without LOCATION",
        "is not in the region {region}: give the bucket's region",
    ),
    (
        r"os error (28|122|69)\b|StorageFull|Quota ?Exceeded|507 Insufficient|[Nn]o writable volumes",
        "is full: make room, or shorten `keep`",
    ),
    (
        r"AccessDenied",
        "denies the access key {key} the right to {verb}: allow it to list, read, write and delete",
    ),
    (r"403 Forbidden", "refuses the login: check the access key {key}, its secret and its rights"),
    (r"501 Not Implemented", "lacks a part of S3, such as create-only writes: upgrade the server"),
    (r"500 Internal", "fails to {verb} with an internal error: check its log, and whether it is full"),
    (
        r"os error (1|13)\b",
        "denies user {user} the right to {verb}: run this as the folder's owner, or change its owner",
    ),
    (r"os error 30\b", "is on a read-only file system: mount it for writing"),
    (
        r"CaUsedAsEndEntity",
        (
            "has a CA's certificate as its own (CA:TRUE), as a plain `openssl req -x509` makes it: create it "
            "again with `-addext basicConstraints=critical,CA:FALSE`, and give that one as its `authority`"
        ),
    ),
    (
        r"(?i)certificate|UnknownIssuer",
        "has a certificate that is not trusted: check the endpoint's name, and give its `authority`",
    ),
    (r"InvalidContentType|corrupt message", "does not speak TLS: check the endpoint's scheme and port"),
)
_AWAY = (
    (r"SlowDown|429 Too", "throttles requests: try again later, or raise its limit"),
    (r"(?i)dns error|failed to lookup", "cannot be reached, as its name is unknown: check the endpoint"),
    (r"(?i)timed out|TimedOut", "does not answer in time: check that it runs, and the network"),
    (
        r"(?i)error sending request|connection (refused|reset|closed)|50[234] ",
        "is down or cannot be reached: check that it runs, and the endpoint",
    ),
)


def cause(location: Location, verb: str, text: str) -> tuple[str, type[StoreError]]:
    """Return what is wrong with the store and what to do, from obstore's long message."""
    # Names of topics, buckets and folders may contain any of the words that are looked for.
    words = re.sub(
        r"https?://\S+|<(Key|Resource|BucketName)>.*?</\1>|[^\s<>]*/[^\s<>]*(?<![<])",
        "",
        text.replace("</", "<"),
    )
    names = {"bucket": location.bucket, "key": location.access_key, "region": location.region or "us-east-1"}
    reason = _reason(text)
    for kind, causes in ((StoreError, _CAUSES), (AwayError, _AWAY)):
        for pattern, sentence in causes:
            if re.search(pattern, words):
                return sentence.format(**names, verb=verb, user=os.geteuid()) + reason, kind
    status = re.search(r"status code: (\d{3}[\w ]*)", text)
    summary = status[1] if status else text.partition("\n")[0][:_LONGEST_REASON]
    return f"failed to {verb}: {summary}{reason}", StoreError


def asks_for_checksum(text: str) -> bool:
    """Whether a write was refused for lack of a checksum, as in a bucket with Object Lock."""
    return "400 Bad Request" in text and bool(re.search(r"(?i)checksum|Content-MD5", _reason(text)))


def _reason(text: str) -> str:
    """Return the server's own code and message, as the end of a sentence; empty if it gave none."""
    parts = (re.search(rf"<{tag}>([^<]+)</", text) for tag in ("Code", "Message"))
    server_text = " ".join(html.unescape(": ".join(part[1] for part in parts if part)).split())
    return f" (the server says {server_text[:_LONGEST_REASON].rstrip('.')})" if server_text else ""
