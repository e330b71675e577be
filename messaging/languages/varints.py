"""The variable-length integers of Avro and Protobuf: seven bits a byte, and one for "more follow". Pure."""

_ONE_BYTE = [bytes([number]) for number in range(128)]
_MORE_BITS = [int.from_bytes(b"\x80" * (size - 1)) for size in range(11)]
"""For each size of an integer, the bits that say that another byte follows."""


def varint(number: int) -> bytes:
    """Encodes a number from 0 that has at most 64 bits. Spreading all bits at once is faster than a loop."""
    if number < 2**7:
        return _ONE_BYTE[number]
    if number < 2**14:
        return (number + (number & 0x3F80) + 0x80).to_bytes(2, "little")
    size = (number.bit_length() + 6) // 7
    if number >= 2**28:
        number += (number >> 28) * (
            2**32 - 2**28
        )  # moves groups of 28 bits apart, then those of 14, then of 7
        if number >= 2**60:
            number += (number >> 60) * (2**64 - 2**60)
    number += (number & 0x0FFFC000_0FFFC000) * 3
    number += number & 0x3F80_3F80_3F80_3F80_3F80
    return (number | _MORE_BITS[size]).to_bytes(size, "little")
