"""Lets a component take its arguments as a dictionary or as keywords, as Pulumi's generated classes do."""

from collections.abc import Mapping
from typing import Any

import pulumi


def arguments(title: str, args: Any, opts: Any, keywords: Mapping[str, Any]) -> tuple[Any, Any]:
    """Returns the arguments and the options of either call. With keywords, the options come second."""
    if isinstance(args, pulumi.ResourceOptions) and opts is None:
        args, opts = None, args
    if args is not None and keywords:
        raise pulumi.RunError(
            f"{title}: its arguments are a dictionary or keywords, not both. Put {', '.join(keywords)} "
            "into the dictionary"
        )
    return keywords if args is None else args, opts
