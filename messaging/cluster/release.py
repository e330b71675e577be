"""Which Kafka release an image has by its tag, and whether an upgrade is finished. Pure.

A broker of an older release may not be able to read what a newer one wrote, so releases are compared before
an update starts. The image itself is not inspected.
"""

import re
from collections.abc import Mapping, Sequence

from messaging.kafka.cluster import METADATA_VERSION
from messaging.kafka.model import Features

_TAGGED = re.compile(
    r"(?:^|/)(?:(cp-(?:kafka|server|enterprise-kafka))|kafka|kafka-native):v?(\d+)\.(\d+)(?:[.-][\w.-]+)?(?:@\S+)?$"
)
_PLATFORM_AHEAD = 4
"""From 7.0 on, Confluent Platform's major version is Kafka's plus 4, and the minor versions match."""
_FIRST_ALIGNED = 7


def kafka_release(image: str) -> str:
    """The release, such as ``4.1`` for ``confluentinc/cp-kafka:8.1.2``; empty if the tag does not tell."""
    tag = _TAGGED.search(image)
    if tag is None or (tag[1] and int(tag[2]) < _FIRST_ALIGNED):
        return ""
    return f"{int(tag[2]) - (_PLATFORM_AHEAD if tag[1] else 0)}.{tag[3]}"


def older(release: str, than: str) -> bool:
    """Whether a release is older than another; False if one of them is unknown."""
    first, second = ([int(part) for part in line.split(".") if part] for line in (release, than))
    return bool(release and than) and first < second


def unfinalized_features(
    features: Sequence[Features], released: Mapping[str, int]
) -> dict[str, tuple[int, int]]:
    """Features with a higher level available than the cluster uses: their present and possible levels.

    ``released`` has the levels of the oldest release that a broker runs.
    """
    if not features:
        return {}
    levels = {}
    for name in {METADATA_VERSION, *released}:
        present = max(feature.finalized.get(name, 0) for feature in features)
        highest = min(feature.supported.get(name, 0) for feature in features)
        possible = min(highest, released.get(name, highest))
        if present < possible:
            levels[name] = present, possible
    return dict(sorted(levels.items()))
