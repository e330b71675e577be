"""CatalogueCheck: what it refuses before anything is touched, and what it only mentions."""

import json

import pytest

from messaging.components.dynamic.catalogue import CatalogueCheckProvider
from messaging.components.dynamic.subject import SubjectProvider
from tests.support.closed_port import CLOSED_URL

NAME = "readings-value"
KINDS = (".validation_error", ".processing_error", ".poison")
UNIT = {"name": "unit", "type": "string"}
PLACE = {"name": "place", "type": "string", "default": ""}


def schema(*fields):
    return json.dumps({"type": "record", "name": "Reading", "fields": list(fields)}, separators=(",", ":"))


def inputs(registry, *fields, **changes):
    level = changes.pop("compatibility", "BACKWARD")
    subject = {"subject": NAME, "schema": schema(*fields), "compatibility": level}
    return {
        "registryUrl": registry.url,
        "streams": ["readings"],
        "deleted": [],
        "subjects": {NAME: subject},
    } | changes


def checked(olds, news):
    result = CatalogueCheckProvider().check(olds, news)
    return result.inputs, [failure.reason for failure in result.failures]


@pytest.fixture
def before(registry):
    """The state of a stack that has registered a schema."""
    registry.versions[NAME] = [schema(UNIT)]
    registry.levels[NAME] = "BACKWARD"
    olds, failures = checked({}, inputs(registry, UNIT))
    assert failures == []
    return olds


def test_check_stores_no_schema_text_in_the_state(before):
    assert "Reading" not in json.dumps(before)


def test_an_unchanged_catalogue_is_no_change(registry, before):
    news, failures = checked(before, inputs(registry, UNIT))

    assert failures == []
    assert news == before
    assert CatalogueCheckProvider().diff("catalogue", before, news).changes is False


def test_a_compatible_change_passes_and_is_remembered(registry, before):
    news, failures = checked(before, inputs(registry, UNIT, PLACE))

    assert failures == []
    assert CatalogueCheckProvider().diff("catalogue", before, news).changes is True
    assert registry.versions == {NAME: [schema(UNIT)]}, "nothing is registered by looking"


def test_an_incompatible_change_is_refused_with_field_rule_and_versions(registry, before):
    _, (reason,) = checked(before, inputs(registry, UNIT, {"name": "size", "type": "int"}))

    assert "not BACKWARD compatible" in reason
    assert "the new schema cannot read what version 1 wrote: field size" in reason
    assert "READER_FIELD_MISSING_DEFAULT_VALUE" in reason


def test_change_that_only_the_registry_rejects_is_refused_with_its_reason(registry, before):
    registry.refuses = "a rule of this company"

    _, (reason,) = checked(before, inputs(registry, UNIT, PLACE))

    assert "the registry refuses it after version 1: a rule of this company" in reason


def test_changed_compatibility_level_applies_to_the_new_schema(registry, before):
    registry.refuses = "types differ"
    size = {"name": "size", "type": "int"}

    assert checked(before, inputs(registry, size, compatibility="NONE"))[1] == []
    assert "not FULL compatible" in checked(before, inputs(registry, UNIT, size, compatibility="FULL"))[1][0]


def test_return_to_a_compatible_earlier_version_passes(registry, before):
    registry.versions[NAME] = [schema(), schema(UNIT)]

    assert checked(before, inputs(registry))[1] == []


def test_all_versions_count_at_a_transitive_level(registry, before):
    registry.versions[NAME] = [schema({"name": "unit", "type": "long"}), schema()]
    news = inputs(registry, {**UNIT, "default": ""}, compatibility="BACKWARD_TRANSITIVE")

    _, (reason,) = checked(before, news)

    assert "version 1 wrote: field unit was written as long" in reason


def test_a_registry_that_is_down_does_not_stop_a_preview(registry, before, capsys):
    nowhere = {"registryUrl": CLOSED_URL}

    assert checked(before, inputs(registry, {"name": "size", "type": "int"}, **nowhere))[1] == []
    assert "versions in git only" in capsys.readouterr().out


def test_first_run_does_not_report_an_unreachable_registry(registry, capsys):
    assert checked({}, inputs(registry, registryUrl=CLOSED_URL))[1] == []
    assert capsys.readouterr().out == ""


def test_check_fails_if_the_registry_rejects_the_login(registry):
    registry.password = "word"

    (reason,) = checked({}, inputs(registry, UNIT))[1]

    assert "status 401" in reason


def test_someone_elses_version_is_mentioned_and_left_alone(registry, before, capsys):
    registry.versions[NAME].append(schema(UNIT, PLACE))

    _, failures = checked(before, inputs(registry, UNIT))

    assert failures == []
    output = capsys.readouterr().out
    assert f"{NAME}: version 2" in output
    assert "put it into the schema's file" in output
    assert "remove" not in output, "messages may need it"
    assert len(registry.versions[NAME]) == 2


def test_schema_accepted_while_the_registry_was_down_is_checked_when_it_answers(registry, capsys):
    registry.versions[NAME] = [schema(UNIT)]
    size = {"name": "size", "type": "int"}
    while_down, failures = checked({}, inputs(registry, size, registryUrl=CLOSED_URL))
    assert failures == []

    _, (reason,) = checked(while_down, inputs(registry, size))

    assert "the new schema cannot read what version 1 wrote: field size" in reason
    assert capsys.readouterr().out == "", "it is refused, and not told of a second time"


GEO = "com.x.Geo"
LAT = {"name": "lat", "type": "double"}
LON = {"name": "lon", "type": "double"}


def geo(*fields):
    """A shared type that may lose fields."""
    text = json.dumps({"type": "record", "name": GEO, "fields": list(fields)}, separators=(",", ":"))
    return {"subject": GEO, "schema": text, "compatibility": "BACKWARD"}


def referencing_subject(*types, level="FULL", field=GEO):
    """Returns a subject that references ``types``. Its own text stays the same when they change."""
    references = [
        {"name": shared["subject"], "subject": shared["subject"], "schema": shared["schema"]}
        for shared in types
    ]
    text = schema({"name": "place", "type": field})
    return {"subject": NAME, "schema": text, "compatibility": level, "references": references}


def sharing(registry, *subjects):
    return inputs(registry, subjects={subject["subject"]: subject for subject in subjects})


def deploy(registry, *subjects):
    """Registers the subjects in order, and returns the check's state afterwards."""
    for subject in subjects:
        SubjectProvider().create({"registryUrl": registry.url} | subject)
    olds, failures = checked({}, sharing(registry, *subjects))
    assert failures == []
    return olds


@pytest.mark.parametrize("type_is_there", [False, True], ids=["with the type", "after the type"])
def test_change_of_a_shared_type_is_refused_if_it_breaks_a_referencing_subject(registry, type_is_there):
    olds = deploy(registry, geo(LAT, LON), referencing_subject(geo(LAT, LON)))
    if type_is_there:
        SubjectProvider().create({"registryUrl": registry.url} | geo(LAT))

    _, (reason,) = checked(olds, sharing(registry, geo(LAT), referencing_subject(geo(LAT))))

    assert reason.startswith(f"{NAME}: the schema is not FULL compatible")
    assert "version 1 cannot read what the new schema wrote: field place.lon" in reason


def test_change_of_a_shared_type_passes_if_all_subjects_stay_compatible(registry):
    olds = deploy(registry, geo(LAT, LON), referencing_subject(geo(LAT, LON), level="BACKWARD"))

    news = sharing(registry, geo(LAT), referencing_subject(geo(LAT), level="BACKWARD"))

    assert checked(olds, news)[1] == []


def test_incompatible_change_of_an_indirectly_referenced_type_is_refused(registry):
    def area(below):
        fields = [{"name": "corner", "type": GEO}]
        text = json.dumps({"type": "record", "name": "com.x.Area", "fields": fields}, separators=(",", ":"))
        references = [{"name": GEO, "subject": GEO, "schema": below["schema"]}]
        return {
            "subject": "com.x.Area",
            "schema": text,
            "compatibility": "BACKWARD",
            "references": references,
        }

    def subjects(below):
        return below, area(below), referencing_subject(below, area(below), field="com.x.Area")

    olds = deploy(registry, *subjects(geo(LAT, LON)))

    _, (reason,) = checked(olds, sharing(registry, *subjects(geo(LAT))))

    assert reason.startswith(NAME)
    assert "field place.corner.lon" in reason
    SubjectProvider().create({"registryUrl": registry.url} | geo(LAT))
    assert "field place.corner.lon" in checked(olds, sharing(registry, *subjects(geo(LAT))))[1][0]


def test_removing_a_stream_is_refused_if_it_is_not_in_deleted(registry, before):
    _, (reason,) = checked(before, inputs(registry, streams=["measurements"], subjects={}))

    assert "the stream readings is no longer in the catalogue" in reason
    assert "add readings to the list `deleted`" in reason


def test_removing_a_stream_passes_if_it_is_in_deleted(registry, before):
    assert checked(before, inputs(registry, streams=[], deleted=["readings"], subjects={}))[1] == []


PLAIN = {"queues": {"readings": []}}


@pytest.mark.parametrize(
    ("now", "agreed", "named"),
    [
        ({"streams": []}, [], ["readings is no longer in the catalogue"]),
        ({"streams": []}, ["readings"], []),
        (PLAIN, [], [f"readings.dlq{kind} would" for kind in ("", *KINDS)]),
        ({"queues": {"readings": [""]}}, ["readings.dlq.poison"], [f"dlq{kind} would" for kind in KINDS[:2]]),
    ],
    ids=["stream gone", "agreed", "plain now", "one queue now"],
)
def test_each_removed_stream_or_queue_is_refused_unless_it_is_in_deleted(
    registry, before, now, agreed, named
):
    reasons = checked(before, inputs(registry, UNIT, deleted=agreed, **now))[1]

    assert len(reasons) == len(named)
    assert all(name in reason for name, reason in zip(named, reasons, strict=True))


def test_a_plain_topic_may_become_a_stream(registry):
    olds, _ = checked({}, inputs(registry, UNIT, **PLAIN))

    assert checked(olds, inputs(registry, UNIT))[1] == []


def test_a_rate_limit_does_not_let_an_incompatible_schema_pass(registry, before):
    registry.failures = [429, 429]

    assert len(checked(before, inputs(registry, UNIT, {"name": "place", "type": "string"}))[1]) == 1


@pytest.mark.parametrize("is_first", [True, False])
def test_a_lasting_rate_limit_fails_the_preview(registry, before, is_first):
    registry.instead[f"/subjects/{NAME}/versions/latest"] = (429, {})
    registry.retry_after = "3600"

    (reason,) = checked({} if is_first else before, inputs(registry, UNIT))[1]

    assert "429" in reason


def test_refusals_are_kept_when_the_registry_fails_for_another_subject(registry, before):
    news = inputs(registry, UNIT, {"name": "place", "type": "string"})
    news["subjects"]["other"] = {"subject": "other", "schema": '"int"', "compatibility": "FULL"}
    registry.instead["/subjects/other/versions/latest"] = 503, {}

    (reason,) = checked(before, news)[1]

    assert NAME in reason


def test_the_registry_of_an_existing_cluster_must_answer(registry, before):
    registry.instead[""] = 503, {}

    news, failures = checked(before, inputs(registry, UNIT, registryMustAnswer=True))

    assert len(failures) == 1
    assert news == before


def test_reverting_a_schema_is_refused_if_it_is_incompatible_with_the_newest_version(registry, before):
    first = (UNIT, {"name": "place", "type": "string"})
    registry.versions[NAME] = [schema(*first), schema(UNIT)]

    (reason,) = checked(before, inputs(registry, *first))[1]

    assert f"messaging schema delete {NAME} --version 2" in reason


def test_a_new_level_is_not_judged_against_a_version_of_somebody_else(registry, before):
    registry.versions[NAME].append(schema())

    assert checked(before, inputs(registry, UNIT, compatibility="FULL"))[1] == []
