"""The handler under the consumer's rules, with neither Kafka nor a database."""

import json
from functools import partial

import pytest
from psycopg import errors
from sink import store

from messaging.client.testing import deliver, message


def readings(*sensors):
    reading = {"timestamp": 1_800_000_000_000, "value": 21.5, "unit": "celsius"}
    return [message(reading | {"sensor_id": sensor}, key=sensor) for sensor in sensors]


class FakeDatabase:
    """Keeps the sensors of each statement, and refuses a NUL as PostgreSQL does."""

    def __init__(self):
        self.batches = []

    def execute(self, statement, parameters):
        sensors = [row["sensor_id"] for row in json.loads(parameters[0])]
        if any("\0" in sensor for sensor in sensors):
            raise errors.UntranslatableCharacter
        self.batches.append(sensors)


def test_store_writes_a_batch_with_one_statement():
    database = FakeDatabase()

    deliver(partial(store, database.execute), readings("a", "b", "c"), batch_size=500)

    assert database.batches == [["a", "b", "c"]]


def test_store_makes_a_dead_letter_of_only_the_refused_row():
    database = FakeDatabase()

    result = deliver(partial(store, database.execute), readings("a", "b\0", "c"), batch_size=500)

    (letter,) = result.dead_letters
    assert letter.message.value["sensor_id"] == "b\0"
    assert letter.error_class == "validation_error"
    assert database.batches == [["a"], ["c"]]


@pytest.mark.parametrize(
    "error", [errors.AdminShutdown, errors.UndefinedTable, errors.InvalidPassword, errors.NotNullViolation]
)
def test_store_lets_all_readings_wait_if_the_database_is_at_fault(error):
    def execute(statement, parameters):
        raise error

    result = deliver(partial(store, execute), readings("a", "b"), batch_size=500)

    assert len(result.waiting) == 2
    assert not result.dead_letters
