"""IAM logins to Amazon MSK: AWS's library signs a token with this machine's credentials."""

import os
import re
from importlib import import_module

from messaging.security.credentials import TokenAccount

MECHANISM = "AWS_MSK_IAM"
"""The Java client's name of the login. Other clients send the same token by OAUTHBEARER."""
LIBRARY = "aws-msk-iam-sasl-signer-python"
_REGION = re.compile(r"\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com")


def region_of(brokers: str) -> str:
    """Return a cluster's region, from its brokers' names or the environment; empty if unknown."""
    match = _REGION.search(brokers)
    return match[1] if match else os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION") or ""


def account(brokers: str, faults: list[str]) -> TokenAccount | None:
    """Return this machine's AWS identity; None, with a fault, if the region or the library is missing."""
    region = region_of(brokers)
    if not region:
        faults.append(f"sasl.mechanism is {MECHANISM}, and the brokers' names have no region: set AWS_REGION")
        return None
    try:
        signer = import_module("aws_msk_iam_sasl_signer").MSKAuthTokenProvider.generate_auth_token
    except ImportError:
        faults.append(f"sasl.mechanism is {MECHANISM}, which needs a library: pip install {LIBRARY}")
        return None

    def token() -> tuple[str, float]:
        text, expiry_ms = signer(region)
        return text, expiry_ms / 1000

    return TokenAccount(user="this machine's AWS credentials", token=token)
