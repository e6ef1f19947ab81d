"""Records, and their JSON (docs/http-api.md, "Produce" and "Fetch")."""

import base64
import contextlib
import functools
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, NamedTuple, cast

import orjson

Value = bytes | str | Mapping[str, Any] | Sequence[Any] | int | float | bool | None
"""What a key, value or header can be given as: bytes as they are, text in UTF-8, anything else as JSON, None for none."""


_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), allow_nan=False)


class Place(NamedTuple):
    """Where a record is in its topic."""

    partition: int
    offset: int


@dataclass(frozen=True, slots=True)
class Record:
    """One record as it was read. Key and value are its bytes, None where it has none.

    A header name that is not UTF-8 is decoded with "surrogateescape". Sending that name restores its bytes.
    """

    topic: str
    partition: int
    offset: int
    timestamp: datetime | None
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]] = field(default_factory=list)

    def json(self) -> Any:
        """The value, which is JSON."""
        return json.loads(self.value or b"null")

    @property
    def text(self) -> str:
        """The value as text."""
        return (self.value or b"").decode()


@dataclass(slots=True)
class Unfrozen:
    """Becomes a Record when that is assigned to its `__class__`. A frozen dataclass is several times slower to fill."""

    topic: str
    partition: int
    offset: int
    timestamp: datetime | None
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def _put(members: dict[str, Any], name: str, value: Value) -> dict[str, Any]:
    """Adds the member by which a key or value goes into JSON so that the record gets exactly its bytes."""
    if type(value) is str:
        members[name] = value
    elif type(value) is bytes:
        try:
            members[name] = value.decode()
        except UnicodeDecodeError:
            members[name + "_b64"] = base64.b64encode(value).decode()
    elif isinstance(value, bytes | bytearray | memoryview):
        _put(members, name, memoryview(value).tobytes())
    else:  # orjson would write NaN as null, and refuse large integers
        members[name] = orjson.Fragment(_json.encode(value).encode())
    return members


def _encode_header(name: str, value: Value) -> dict[str, Any]:
    if type(name) is str and name.isascii():
        return {"key": name, "value": value} if type(value) is str else _put({"key": name}, "value", value)
    return _put(_put({}, "key", name.encode(errors="surrogateescape") if isinstance(name, str) else name), "value", value)


def encode(
    value: Value,
    key: Value = None,
    headers: Mapping[str, Value] | None = None,
    timestamp: datetime | None = None,
    partition: int | None = None,
) -> bytes:
    """One line of a produce request."""
    line: dict[str, Any]
    if type(value) is str:  # the usual cases of _put, whose call costs a twentieth of a send
        line = {"value": value}
    elif type(value) is bytes and value.isascii():
        line = {"value": value.decode()}
    else:
        line = _put({}, "value", value)
    if key is not None:
        _put(line, "key", key)
    if headers:
        line["headers"] = [_encode_header(name, v) for name, v in headers.items()]
    if timestamp is not None:
        line["timestamp"] = round(timestamp.timestamp() * 1000)
    if partition is not None:
        line["partition"] = partition
    try:
        return orjson.dumps(line) + b"\n"  # a copy, because the result of orjson keeps a buffer of kilobytes
    except orjson.JSONEncodeError as e:
        raise ValueError(f"cannot encode the record: {e}") from e


def _bytes(fetched: dict[str, Any], name: str) -> bytes | None:
    text = fetched.get(name)
    if text is not None:
        return str(text).encode()
    encoded = fetched.get(name + "_b64")
    return None if encoded is None else base64.b64decode(encoded)


@functools.lru_cache(maxsize=1)  # consecutive records often have the same timestamp
def _time(value: str | int | None) -> datetime | None:
    if isinstance(value, str):
        with contextlib.suppress(ValueError):
            return datetime.fromisoformat(value)
    return None  # none, or a year that datetime does not know


def _header(fetched: dict[str, Any]) -> tuple[str, bytes | None]:
    return (_bytes(fetched, "key") or b"").decode(errors="surrogateescape"), _bytes(fetched, "value")


def decode(topic: str, fetched: dict[str, Any]) -> Record:
    """A record of a fetch that asked for text."""
    record: Any = Unfrozen(
        topic,
        fetched["partition"],
        fetched["offset"],
        _time(fetched["timestamp"]),
        _bytes(fetched, "key"),
        _bytes(fetched, "value"),
        [_header(h) for h in fetched["headers"]] if fetched.get("headers") else [],
    )
    record.__class__ = Record
    return cast("Record", record)
