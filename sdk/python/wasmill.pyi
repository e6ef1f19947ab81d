"""Types of the API for Wasmill transforms in Python. The broker provides the module."""

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from decimal import Decimal
from typing import Any, Literal, TypeAlias, TypeVar

_Function = TypeVar("_Function", bound=Callable[..., object])

# Text and bytes are written unchanged, None as null, and all other values as JSON.
_Data: TypeAlias = str | bytes | bytearray | memoryview | float | Decimal | dict[Any, Any] | list[Any] | tuple[Any, ...] | None

# Unix milliseconds. A datetime without a time zone is in UTC.
_Time: TypeAlias = float | datetime

class Record:
    """The current record. It is valid only during the call to transform."""

    @property
    def key(self) -> str | None: ...
    @property
    def value(self) -> str | None: ...
    @property
    def key_bytes(self) -> bytes | None: ...
    @property
    def value_bytes(self) -> bytes | None: ...
    @property
    def headers(self) -> list[tuple[str, str | None]]: ...
    @property
    def timestamp(self) -> int:
        """Unix milliseconds."""
    @property
    def offset(self) -> int:
        """-1 in a write pipeline."""
    @property
    def index(self) -> int: ...
    @property
    def is_timer(self) -> bool: ...
    @property
    def topic(self) -> str: ...
    @property
    def partition(self) -> int: ...
    @property
    def place(self) -> Literal["write", "view", "derivation"]: ...
    def json(self) -> Any:
        """Parses the value. Returns None for a tombstone."""
    def header(self, name: str, /) -> str | None:
        """Returns the last value of a header."""
    def header_bytes(self, name: str, /) -> bytes | None: ...

class Output:
    """To drop a record, call none of these methods and return nothing."""

    def keep(self) -> None: ...
    def keep_value(self, value: _Data, /) -> None: ...
    def reject(self, code: int, message: str | BaseException) -> None: ...
    def route(self, topic: str, partition: int | None = None) -> None: ...
    def emit(
        self,
        *,
        topic: str | None = None,
        partition: int | None = None,
        key: _Data = ...,
        value: _Data = ...,
        headers: Mapping[str, _Data] | Iterable[tuple[str, _Data]] = ...,
        timestamp: _Time = ...,
    ) -> None:
        """Creates a record. Omitted parts come from the input."""

class _State:
    def get(self, key: _Data) -> str | None: ...
    def get_bytes(self, key: _Data) -> bytes | None: ...
    def put(self, key: _Data, value: _Data, ttl_ms: int = 0) -> None:
        """None deletes. The value expires after ttl_ms of stream time, unless that is 0."""
    def delete(self, key: _Data) -> None: ...
    def range(self, start: _Data = "", end: _Data = "", limit: int | None = None) -> list[tuple[str, str]]:
        """Returns the entries with start <= key < end, in byte order. An empty end means no upper bound."""
    def range_bytes(self, start: _Data = "", end: _Data = "", limit: int | None = None) -> list[tuple[bytes, bytes]]: ...
    def time(self) -> int:
        """Returns stream time: the greatest timestamp that the stage has processed in this partition."""
    def set_timer(self, key: _Data, at: _Time) -> None:
        """Once stream time reaches at, transform gets a timer with this key and at as its timestamp."""
    def delete_timer(self, key: _Data, at: _Time) -> None: ...

class _Table:
    def get(self, table: str, key: _Data) -> str | None:
        """Returns None if the row is missing or deleted. A row with a registered schema is JSON text."""
    def get_bytes(self, table: str, key: _Data) -> bytes | None: ...

state: _State
table: _Table

def fields(*parts: Literal["key", "value", "headers", "timestamp"]) -> Callable[[_Function], _Function]:
    """Declares the parts of a record that transform reads. Without it, the broker copies in all."""

def paths(*members: str) -> Callable[[_Function], _Function]:
    """Declares the fields of the value that transform(value, out, record) reads and writes."""

def metric_add(name: str, delta: int, /) -> None: ...
def principal() -> str | None:
    """Returns the authenticated producer, or None without authentication and outside write pipelines."""
