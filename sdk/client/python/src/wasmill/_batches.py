"""Decoding of binary fetch responses (docs/http-api.md, "Multiple partitions"; docs/formats/record-batch.md)."""

import itertools
import json
import struct
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

import google_crc32c

from ._records import Record, Unfrozen

_PREFIX = struct.Struct(">qi5xI")  # base offset, length and checksum
_HEADER = struct.Struct(">H4xqq14xi")  # attributes, base timestamp, max timestamp and record count
_LENGTH_END = 12
_CODEC, _LOG_APPEND_TIME, _CONTROL = 0x07, 0x08, 0x20
_NULL = 0x01  # the length -1 as a varint
_SHORT = tuple(-1 if byte & 0x81 else byte >> 1 for byte in range(256))  # the length in a one-byte varint, or -1
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class _Batch(NamedTuple):
    partition: int
    base_offset: int
    data: bytes  # what the checksum covers


def decode_fetch(
    body: bytes, topic: str, offsets: Mapping[int, int]
) -> tuple[list[dict[str, Any]], Iterator[Record]] | None:
    """The partitions and records of the response to a fetch from `offsets`.

    Returns None if a partition failed, or if a batch is damaged, truncated or compressed. Records are decoded on demand,
    because the garbage collector would otherwise scan each one several times.
    """
    try:
        at = 4 + int.from_bytes(body[:4], "little")
        partitions = json.loads(body[4:at])["partitions"]
        if [p["partition"] for p in partitions if "error" not in p] != list(offsets):
            return None
        batches = []
        for p in partitions:
            end = at + p["length"]
            while at < end:
                base_offset, length, checksum = _PREFIX.unpack_from(body, at)
                data, at = body[at + _PREFIX.size : at + _LENGTH_END + length], at + _LENGTH_END + length
                attributes = _HEADER.unpack_from(data)[0]
                if google_crc32c.value(data) != checksum or attributes & _CODEC:
                    return None
                if not attributes & _CONTROL:
                    batches.append(_Batch(p["partition"], base_offset, data))
    except ValueError, LookupError, TypeError, struct.error:
        return None
    records = itertools.chain.from_iterable(_decode_batch(topic, b, offsets[b.partition]) for b in batches)
    return (partitions, records) if at == len(body) else None


def _decode_batch(topic: str, batch: _Batch, start: int) -> Iterator[Record]:
    """Yields the records of a verified batch from offset `start`."""
    partition, base_offset, data = batch
    attributes, base_time, max_time, count = _HEADER.unpack_from(data)
    at, last_delta, timestamp = _HEADER.size, 0, _time(max_time if attributes & _LOG_APPEND_TIME else base_time)
    value: bytes | None
    # Short varints are decoded in place, because calls would take half of a consumer's time.
    for _ in range(count):
        while data[at] > 0x7F:  # the length, which the attributes follow
            at += 1
        if (low := data[at + 2]) <= 0x7F:
            time_delta, at = (low >> 1) ^ -(low & 1), at + 3
        else:
            time_delta, at = _varint(data, at + 2)
        if time_delta != last_delta and not attributes & _LOG_APPEND_TIME:
            last_delta, timestamp = time_delta, _time(base_time + time_delta)
        if (low := data[at]) <= 0x7F:
            offset, at = base_offset + (low >> 1), at + 1
        elif (high := data[at + 1]) <= 0x7F:
            offset, at = base_offset + high * 0x40 + (low >> 1) - 0x40, at + 2
        else:
            offset, at = _varint(data, at)
            offset += base_offset
        if (low := data[at]) == _NULL:
            key, at = None, at + 1
        elif (size := _SHORT[low]) >= 0:
            key = data[at + 1 : (at := at + 1 + size)]
        else:
            key, at = _bytes(data, at)
        if (size := _SHORT[low := data[at]]) >= 0:
            value = data[at + 1 : (at := at + 1 + size)]
        elif not low & 1 and (high := data[at + 1]) <= 0x7F:
            value = data[at + 2 : (at := at + 2 + high * 0x40 + (low >> 1) - 0x40)]
        else:
            value, at = _bytes(data, at)
        if data[at]:
            headers, at = _headers(data, at)
        else:
            headers, at = [], at + 1
        if offset >= start:
            record: Any = Unfrozen(topic, partition, offset, timestamp, key, value, headers)
            record.__class__ = Record
            yield record


def _headers(data: bytes, at: int) -> tuple[list[tuple[str, bytes | None]], int]:
    count, at = (count, at + 1) if (count := _SHORT[data[at]]) >= 0 else _varint(data, at)
    headers = []
    name: bytes | None
    content: bytes | None
    for _ in range(count):
        if (size := _SHORT[data[at]]) >= 0:
            name = data[at + 1 : (at := at + 1 + size)]
        else:
            name, at = _bytes(data, at)
        if (size := _SHORT[data[at]]) >= 0:
            content = data[at + 1 : (at := at + 1 + size)]
        else:
            content, at = _bytes(data, at)
        headers.append(((name or b"").decode("utf-8", "surrogateescape"), content))
    return headers, at


def _varint(data: bytes, at: int) -> tuple[int, int]:
    """A zigzag varint and the position after it."""
    n = shift = 0
    while (byte := data[at]) > 0x7F:
        n |= (byte & 0x7F) << shift
        shift += 7
        at += 1
    n |= byte << shift
    return (n >> 1) ^ -(n & 1), at + 1


def _bytes(data: bytes, at: int) -> tuple[bytes | None, int]:
    low = data[at]
    if low & 1:  # a negative length
        return None, _varint(data, at)[1] if low > 0x7F else at + 1
    if low > 0x7F and (high := data[at + 1]) <= 0x7F:
        end = at + 2 + (high << 6) + (low >> 1) - 0x40
        return data[at + 2 : end], end
    size, at = _varint(data, at)
    return data[at : at + size], at + size


def _time(milliseconds: int) -> datetime | None:
    try:
        return None if milliseconds == -1 else _EPOCH + timedelta(milliseconds=milliseconds)
    except OverflowError:
        return None
