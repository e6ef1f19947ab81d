"""One produce request, repeated until every record of it is written or refused."""

import functools
import json
import uuid
from collections.abc import Sequence
from typing import Any

import orjson

from ._errors import RecordRejected, WasmillError
from ._records import Place
from ._transport import RAW_PLACES, Transport, segment

Outcome = Place | RecordRejected | WasmillError | None
"""Of a record: where it is written, None if a transform dropped or routed it, or why it is not written."""

RawOutcome = dict[str, int] | RecordRejected | WasmillError | None
"""An Outcome whose place is still the JSON object of the response. Most callers never read the place."""

# Errors with which a whole request is refused, before any write, because of its size or of single records.
_SPLITTABLE = ("MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "HTTP_413", "INVALID_TIMESTAMP", "INVALID_JSON")

_new_tuple = tuple.__new__  # twice as fast as the constructor of a NamedTuple


def place(raw: dict[str, int]) -> Place:
    return _new_tuple(Place, (raw["partition"], raw["offset"]))


class Outcomes:
    """The outcomes of a request's records. Parsing their places takes a fifth of a producer's time, so it is deferred."""

    def __init__(self, known: list[RawOutcome] | bytes):
        self._known = known  # bytes are the JSON of places and nulls
        self.errors = [] if isinstance(known, bytes) else [outcome for outcome in known if isinstance(outcome, Exception)]

    @functools.cached_property
    def all(self) -> list[RawOutcome]:
        return orjson.loads(self._known) if isinstance(self._known, bytes) else self._known


class _Request:
    """A produce request whose attempts share an idempotency key."""

    def __init__(self, transport: Transport, topic: str, lines: Sequence[bytes]):
        self._transport = transport
        self._topic_path = f"/v1/topics/{segment(topic)}"
        self._lines = lines
        self._key = str(uuid.uuid4())
        self._response: dict[str, Any] = {}  # the latest; some of its partitions may have failed
        self._maybe_written = False  # by an attempt that failed

    async def send(self) -> Outcomes:
        try:
            await self._transport.retrying(self._attempt)
        except WasmillError as e:
            if "rejected" in e.fields:  # all of them
                return _outcomes({**e.fields, "partitions": [], RAW_PLACES: orjson.dumps([None] * len(self._lines))})
            if not self._response:
                raise
        return _outcomes(self._response)

    async def _attempt(self) -> None:
        try:
            self._response, _ = await self._transport.once(
                "POST",
                self._topic_path + "/records",
                query={"offsets": ""},
                data=b"".join(self._lines),
                content_type="application/x-ndjson",
                headers={"Idempotency-Key": self._key},
                expect=RAW_PLACES,
            )
        except WasmillError as e:
            self._maybe_written |= e.retriable and not e.fields.get("unsent") and not e._refused_early
            raise
        for failure in _failures(self._response):
            if failure.retriable:
                raise failure

    async def can_split(self, error: WasmillError) -> bool:
        """Whether parts of the request may succeed. They get new keys, so no attempt may have been written."""
        if len(self._lines) < 2 or self._maybe_written:
            return False
        if error.name != "UNKNOWN_TOPIC_OR_PARTITION":
            return error.name in _SPLITTABLE
        try:
            topic = await self._transport.call("GET", self._topic_path, expect="partitions")
        except WasmillError:
            return False
        return any(json.loads(line).get("partition", 0) >= topic["partitions"] for line in self._lines)


async def produce(transport: Transport, topic: str, lines: Sequence[bytes]) -> list[Outcome]:
    """Writes encoded records in one request, each once. Raises WasmillError if none is acknowledged."""
    outcomes = await _Request(transport, topic, lines).send()
    return [place(raw) if isinstance(raw, dict) else raw for raw in outcomes.all]


async def produce_batch(transport: Transport, topic: str, lines: Sequence[bytes]) -> Outcomes:
    """Writes unrelated records. A refused request is halved until only the offending records fail."""
    request = _Request(transport, topic, lines)
    try:
        return await request.send()
    except WasmillError as e:
        if not await request.can_split(e):
            return Outcomes([e] * len(lines))
    half = len(lines) // 2
    first, second = await produce_batch(transport, topic, lines[:half]), await produce_batch(transport, topic, lines[half:])
    return Outcomes(first.all + second.all)


def _failures(answer: dict[str, Any]) -> list[WasmillError]:
    return [WasmillError.of(p["error"]) for p in answer["partitions"] if "error" in p]


def _outcomes(answer: dict[str, Any]) -> Outcomes:
    failures = _failures(answer)
    if not failures and not answer.get("rejected"):
        return Outcomes(answer[RAW_PLACES])
    outcomes: list[RawOutcome] = orjson.loads(answer[RAW_PLACES])
    for r in answer.get("rejected", ()):
        outcomes[r["index"]] = RecordRejected(r["message"], r["code"], r.get("module", ""))
    if failures:  # the records of a partition that failed have no place, and nothing else has become of them
        elsewhere = {*answer.get("dropped", ()), *(r["index"] for r in answer.get("routed", ()))}
        for i, outcome in enumerate(outcomes):
            if outcome is None and i not in elsewhere:
                outcomes[i] = failures[0]
    return Outcomes(outcomes)
