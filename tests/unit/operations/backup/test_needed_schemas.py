"""Which schemas of a backup some records need: those of their subjects, of their ids, and what these name."""

from messaging.operations.backup.restore.needed_schemas import needed


def subject(name, *ids, references=()):
    versions = [{"version": number, "id": one, "references": references} for number, one in enumerate(ids, 1)]
    return {"subject": name, "versions": versions}


SITE = subject("site", 1)
PLACE = subject("place", 2, references=[["Site", "site", 1]])
ORDERS = subject("orders-value", 3, 4, references=[["Place", "place", 1]])
OTHERS = subject("others-value", 4, 5)
DELETED = [{"id": 6, "references": []}, {"id": 7, "references": [["Site", "site", 1]]}]


def names(found):
    return {one["subject"] for one in found[0]}, [one["id"] for one in found[1]]


def test_subjects_bring_what_they_refer_to():
    found = needed([SITE, PLACE, ORDERS, OTHERS], DELETED, ["orders-value", "orders-key"], [3, 4])

    assert names(found) == ({"site", "place", "orders-value"}, [])


def test_records_of_another_subject_or_a_deleted_one_bring_it():
    assert names(needed([SITE, PLACE, ORDERS, OTHERS], DELETED, [], [5, 7])) == (
        {"others-value", "site"},
        [7],
    )
