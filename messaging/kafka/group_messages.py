"""The requests about Kafka's newer groups, of which kafka-python has only the numbers."""

from typing import Any

from kafka.protocol.api_message import ApiMessage


def _fields(text: str, **inner: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Fields by name and type, as in Kafka's protocol; a question mark follows those that may be null."""
    fields = []
    for name, kind in (field.split() for field in text.split(",")):
        null = {"nullableVersions": "0+"} if kind.endswith("?") else {}
        more = {"fields": inner[name]} if name in inner else {}
        fields.append({"name": name, "type": kind.rstrip("?"), "versions": "0+"} | null | more)
    return fields


def _messages(
    key: int, name: str, versions: str, request: list[dict[str, Any]], response: list[dict[str, Any]]
) -> tuple[Any, Any]:
    """Return the classes of a request and its response. This replaces the JSON files of kafka-python."""

    def message(kind: str, fields: list[dict[str, Any]]) -> Any:
        head = {"apiKey": key, "type": kind, "name": name, "validVersions": versions}
        content = head | {"flexibleVersions": "0+", "fields": fields}
        methods = {"json_patch": classmethod(lambda *_: content)}
        # kafka-python looks for a file of the class's name, before it takes the patch.
        return type(f"DescribeGroups{kind.title()}", (ApiMessage,), methods)

    return message("request", request), message("response", response)


_ERROR = "ErrorCode int16, ErrorMessage string?"

# --- Consumer groups of the newer protocol (KIP-848) ---

_TOPICS = _fields("TopicId uuid, TopicName string, Partitions []int32")
_ASSIGNMENT = _fields("TopicPartitions []Topic", TopicPartitions=_TOPICS)
_MEMBERS = _fields(
    "MemberId string, InstanceId string?, RackId string?, MemberEpoch int32, ClientId string,"
    "ClientHost string, SubscribedTopicNames []string, SubscribedTopicRegex string?,"
    "Assignment One, TargetAssignment One",
    Assignment=_ASSIGNMENT,
    TargetAssignment=_ASSIGNMENT,
)
_GROUPS = _fields(
    f"{_ERROR}, GroupId string, GroupState string, GroupEpoch int32,"
    "AssignmentEpoch int32, AssignorName string, Members []Member, AuthorizedOperations int32",
    Members=_MEMBERS,
)
ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse = _messages(
    69,
    "ConsumerGroupDescribe",
    "0",
    _fields("GroupIds []string, IncludeAuthorizedOperations bool"),
    _fields("ThrottleTimeMs int32, Groups []Group", Groups=_GROUPS),
)

# --- Share groups (KIP-932), and their lag (KIP-1226) ---

_TOPIC = "TopicName string, TopicId uuid, Partitions []Partition"
_ASKED_GROUPS = _fields(
    "GroupId string, Topics []Topic?", Topics=_fields("TopicName string, Partitions []int32")
)
_STARTS = [
    *_fields("PartitionIndex int32, StartOffset int64, LeaderEpoch int32"),
    {"name": "Lag", "type": "int64", "versions": "1+", "default": -1},
    *_fields(_ERROR),
]
_SHARE_GROUPS = _fields(
    f"GroupId string, Topics []Topic, {_ERROR}", Topics=_fields(_TOPIC, Partitions=_STARTS)
)
DescribeShareOffsetsRequest, DescribeShareOffsetsResponse = _messages(
    90,
    "DescribeShareGroupOffsets",
    "0-1",
    _fields("Groups []Group", Groups=_ASKED_GROUPS),
    _fields("ThrottleTimeMs int32, Groups []Group", Groups=_SHARE_GROUPS),
)

_NEW_STARTS = _fields(
    "TopicName string, Partitions []Partition", Partitions=_fields("PartitionIndex int32, StartOffset int64")
)
_RESULTS = _fields(_TOPIC, Partitions=_fields(f"PartitionIndex int32, {_ERROR}"))
AlterShareOffsetsRequest, AlterShareOffsetsResponse = _messages(
    91,
    "AlterShareGroupOffsets",
    "0",
    _fields("GroupId string, Topics []Topic", Topics=_NEW_STARTS),
    _fields(f"ThrottleTimeMs int32, {_ERROR}, Responses []Topic", Responses=_RESULTS),
)
