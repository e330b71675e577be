"""Entries that state `retention` or `cleanup` although `inherit` leaves the setting to the cluster. Pure.

An import writes the cluster's value there. An edit of that value would have no effect, so it is refused. If
the cluster's default changes instead, the entry still deploys, with a warning.
"""

from collections.abc import Mapping

from messaging.texts.phrases import entry_file, phrase

_KEYS = {"cleanup.policy": "cleanup", "retention.ms": "retention"}


def differences(stated: Mapping[str, str], defaults: Mapping[str, str]) -> list[str]:
    """The settings whose stated value is not the cluster's default, as far as the cluster shows that."""
    return [
        setting
        for setting, value in stated.items()
        if setting in defaults and _comparable(setting, value) != _comparable(setting, defaults[setting])
    ]


def loses_messages(setting: str, stated: str, default: str) -> bool:
    """Whether the cluster's default deletes messages that the stated value would keep."""
    if setting == "cleanup.policy":
        return not {*default.split(",")} <= {*stated.split(",")}
    return int(default) >= 0 and not 0 <= int(stated) <= int(default)


def message(topic: str, setting: str, stated: str, default: str = "") -> str:
    """Says that a stated value has no effect, and how to change that."""
    key = _KEYS[setting]
    return phrase(
        f"`{key}` of {topic} ({setting}={stated}) has no effect: its `inherit` has {setting}, so the "
        f"cluster's default applies{default and f' ({default})'}. In ",
        entry_file(topic),
        f", take {setting} out of `inherit`; or remove `{key}` to keep the default",
    )


def _comparable(setting: str, value: str) -> object:
    """The catalogue counts in whole seconds, and cleanup policies have no order."""
    if setting == "cleanup.policy":
        return {*value.split(",")}
    return -1 if int(value) < 0 else -(-int(value) // 1000)
