"""Finds the versions that earlier releases registered. Each function names the last such release."""

from collections.abc import Sequence
from functools import partial

from messaging.registry.client import RegistryClient, SchemaReference
from messaging.registry.subject import Subject


def known_text(registry: RegistryClient, subject: Subject, references: Sequence[SchemaReference]) -> str:
    """The schema's text, or the text that an earlier release wrote if the subject has only that.

    Last needed for JSON subjects of 0.4.0.
    """
    text = subject.schema.text
    earlier = subject.language.earlier_text(subject.schema)
    find = partial(registry.find, subject.name, references=references, kind=subject.schema.kind)
    return earlier if earlier != text and find(earlier, hidden=True) and not find(text) else text
