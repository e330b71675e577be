"""Builds record batches as a log stores them, and reads them back."""

import struct

import cramjam
from kafka.record import MemoryRecords, MemoryRecordsBuilder

from messaging.kafka import batches


def stored(first, records, codec=0, attributes=0, producer=-1):
    """Builds a batch as a log stores it, with offsets from `first` on."""
    builder = MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=1 << 20)
    for number, (key, value) in enumerate(records):
        builder.append(timestamp=1000 + number, key=key, value=value, headers=[("h", b"x")])
    builder.close()
    data = bytearray(builder.buffer())
    if codec == 2:  # raw, as librdkafka writes it
        data[61:] = bytes(cramjam.snappy.compress_raw(bytes(data[61:])))
    for form, place, value in ((">qi", 0, (first, len(data) - 12)), (">h", 21, (attributes | codec,))):
        struct.pack_into(form, data, place, *value)
    struct.pack_into(">q", data, 43, producer)
    return next(batches.split(bytes(data)))


def prepared(log, *arguments):
    """The batches that a restore sends for these stored ones."""
    return batches.pieces([b"".join(batch.data for batch in log)], *arguments)


def read(pieces):
    records = []
    for data, _ in pieces:
        assert MemoryRecords(data).next_batch().validate_crc()
        for batch in batches.split(data):
            records += [
                (record.offset, record.timestamp, record.key, record.value, record.headers)
                for record in batch.records()
            ]
    return records
