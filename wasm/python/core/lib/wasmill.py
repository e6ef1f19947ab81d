"""The API of transforms. sdk/python/wasmill.pyi has its exact types."""

import _wasmill
from _wasmill import Output, Record, metric_add, principal

__all__ = ["Output", "Record", "fields", "metric_add", "paths", "principal", "state", "table"]

_PARTS = ("key", "value", "headers", "timestamp")  # in the order of the ABI's bits


def fields(*parts: str) -> object:
    if not all(part in _PARTS for part in parts):
        raise ValueError('wasmill.fields takes some of "key", "value", "headers" and "timestamp"')

    def declare(transform: object) -> object:
        transform.wasmill_fields = sum(1 << _PARTS.index(part) for part in set(parts))
        return transform

    return declare


def paths(*members: str) -> object:
    if not members or not all(isinstance(member, str) for member in members):
        raise TypeError('wasmill.paths takes strings, as in wasmill.paths("customer.email", "total")')

    def declare(transform: object) -> object:
        transform.wasmill_paths = members
        return transform

    return declare


def _text(data: bytes | None) -> str | None:
    return None if data is None else data.decode("utf-8", "surrogateescape")


class _State:
    __slots__ = ()

    def get(self, key: object) -> str | None:
        return _text(_wasmill.state_get(key))

    def get_bytes(self, key: object) -> bytes | None:
        return _wasmill.state_get(key)

    def put(self, key: object, value: object, ttl_ms: int = 0) -> None:
        _wasmill.state_put(key, value, ttl_ms)

    def delete(self, key: object) -> None:
        _wasmill.state_put(key, None, 0)

    def range(self, start: object = "", end: object = "", limit: int | None = None) -> list[tuple[str, str]]:
        return [(_text(key), _text(value)) for key, value in _wasmill.state_range(start, end, limit)]

    def range_bytes(self, start: object = "", end: object = "", limit: int | None = None) -> list[tuple[bytes, bytes]]:
        return _wasmill.state_range(start, end, limit)

    def time(self) -> int:
        return _wasmill.state_time()

    def set_timer(self, key: object, at: object) -> None:
        _wasmill.set_timer(key, at)

    def delete_timer(self, key: object, at: object) -> None:
        _wasmill.delete_timer(key, at)


class _Table:
    __slots__ = ()

    def get(self, table: str, key: object) -> str | None:
        return _text(_wasmill.table_get(table, key))

    def get_bytes(self, table: str, key: object) -> bytes | None:
        return _wasmill.table_get(table, key)


state = _State()
table = _Table()
