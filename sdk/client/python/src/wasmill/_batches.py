"""Decoding of binary fetch responses (docs/http-api.md, "Multiple partitions"; docs/formats/record-batch.md)."""

from __future__ import annotations

import functools
import json
import struct
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta, timezone
from typing import Any

import google_crc32c

from ._records import Record

# Base offset, length, checksum, attributes, base timestamp, max timestamp and record count.
_HEADER = struct.Struct(">qi5xIH4xqq14xi")
_LENGTH_END, _CHECKSUM_END = 12, 21
_CODEC, _LOG_APPEND_TIME, _CONTROL = 0x07, 0x08, 0x20
_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


def decode_fetch(body: bytes, topic: str, offsets: Mapping[int, int]) -> tuple[list[dict[str, Any]], list[Record]] | None:
    """The partitions and records of the response to a fetch from `offsets`.

    Returns None if a partition failed, or if a batch is damaged, truncated or compressed.
    """
    try:
        at = 4 + int.from_bytes(body[:4], "little")
        partitions = json.loads(body[4:at])["partitions"]
        if [p["partition"] for p in partitions if "error" not in p] != list(offsets):
            return None
        records: list[Record] = []
        for p in partitions:
            end = at + p["length"]
            while at < end:
                size = _LENGTH_END + _HEADER.unpack_from(body, at)[1]
                records += _decode_batch(body[at : at + size], topic, p["partition"], offsets[p["partition"]])
                at += size
        return (partitions, records) if at == len(body) else None
    except (ValueError, LookupError, TypeError, struct.error):
        return None


def _decode_batch(batch: bytes, topic: str, partition: int, start: int) -> Iterator[Record]:
    """Verifies a batch and yields its records from offset `start`."""
    base_offset, length, checksum, attributes, base_time, max_time, count = _HEADER.unpack_from(batch)
    if len(batch) != _LENGTH_END + length or google_crc32c.value(batch[_CHECKSUM_END:]) != checksum:
        raise ValueError("the batch is damaged")
    if attributes & _CONTROL:
        return
    if attributes & _CODEC:
        raise ValueError("the batch is compressed")
    at = _HEADER.size
    for _ in range(count):
        _, at = _varint(batch, at)  # the length, which the attributes follow
        time_delta, at = _varint(batch, at + 1)
        offset_delta, at = _varint(batch, at)
        key, at = _bytes(batch, at)
        value, at = _bytes(batch, at)
        header_count, at = _varint(batch, at)
        headers = []
        for _ in range(header_count):
            name, at = _bytes(batch, at)
            content, at = _bytes(batch, at)
            headers.append(((name or b"").decode(errors="surrogateescape"), content))
        if (offset := base_offset + offset_delta) >= start:
            timestamp = _time(max_time if attributes & _LOG_APPEND_TIME else base_time + time_delta)
            yield Record(topic, partition, offset, timestamp, key, value, headers)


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
    size, at = _varint(data, at)
    return (None, at) if size < 0 else (data[at : at + size], at + size)


@functools.lru_cache(maxsize=1)  # consecutive records often have the same timestamp
def _time(milliseconds: int) -> datetime | None:
    try:
        return None if milliseconds == -1 else _EPOCH + timedelta(milliseconds=milliseconds)
    except OverflowError:
        return None
