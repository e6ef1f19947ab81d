"""Fetching all partitions of a topic or view from a position."""

import functools
import json
import re
import time
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from ._batches import decode_fetch
from ._errors import WasmillError, log
from ._records import Record, decode
from ._transport import BINARY_FETCH, Transport, segment

METADATA_MAX_AGE = 2.0  # seconds
MAX_URL_PARTITIONS = 100  # a position of more partitions may exceed the limit of a proxy on URLs or headers
MAX_FETCH_PARTITIONS = 1000  # per request; the broker accepts 1,024
MIN_PARTITION_BYTES = 16 << 10
SHARED_WAIT = 0.1  # seconds that each of several requests waits for records

_POSITION = re.compile(r"\d+:-?\d+(,\d+:-?\d+)*")


class Page(NamedTuple):
    """The result of a fetch."""

    partitions: list[dict[str, Any]]
    records: Iterable[Record]
    starts: dict[int, int]  # by partition with records: an offset from which a fetch returns all of them

    @classmethod
    def of(cls, topic: str, response: dict[str, Any]) -> Page:
        starts = {r["partition"]: r["offset"] for r in reversed(response["records"])}
        return cls(response["partitions"], [decode(topic, r) for r in response["records"]], starts)

    def ends(self) -> dict[int, int]:
        """By partition: the offset at which the next page starts."""
        return {p["partition"]: p["next_offset"] for p in self.partitions}


def next_position(partitions: list[dict[str, Any]]) -> str:
    return ",".join(f"{p['partition']}:{p['next_offset']}" for p in partitions)


class TopicReader:
    """Makes the requests of a consumer.

    A backlog is fetched as record batches, whose checksums the client verifies. All other requests use JSON, for which
    the broker resolves positions, verifies and decompresses.
    """

    def __init__(self, transport: Transport, topic: str, wait: float, max_bytes: int, where: str | None = None):
        self._transport = transport
        self._topic = topic
        self._path = f"/v1/topics/{segment(topic)}"
        self._wait = wait
        self._max_bytes = max_bytes
        self._where = {} if where is None else {"where": where}
        self.searched = self.unevaluated = 0
        self.open_transaction = False
        self._id: int | None = None
        self._partitions = 0
        self._refresh_at = 0.0
        self._last: list[dict[str, Any]] = []  # the partitions of the previous page
        self._json_only = False  # from an unusable binary response to the next refresh

    async def topic_was_recreated(self) -> bool:
        """Refreshes stale metadata, and reports whether the name now belongs to another topic."""
        if time.monotonic() < self._refresh_at:
            return False
        topic = await self._transport.call("GET", self._path, expect="partitions")
        recreated = self._id not in (None, topic["id"])
        self._id, self._partitions = topic["id"], topic["partitions"]
        self._refresh_at = time.monotonic() + METADATA_MAX_AGE
        self._json_only = False
        if recreated:
            log.warning("topic %s was deleted and recreated; reading it from the beginning", self._topic)
        return recreated

    async def read(self, position: str) -> Page:
        """The next records."""
        page = None
        if self._has_backlog(position):
            page = await self._transport.retrying(self._read_batches)
            self._json_only = page is None
        page = page or Page.of(self._topic, await self.read_json(position))
        self._last = page.partitions
        return page

    def _has_backlog(self, position: str) -> bool:
        """Whether the position follows the previous page, which covered all partitions and left records behind."""
        return (
            not self._json_only
            and not self._where
            and self._partitions <= len(self._last) <= MAX_FETCH_PARTITIONS
            and any(p["next_offset"] < p["high_watermark"] for p in self._last)
            and position == next_position(self._last)
        )

    async def _read_batches(self) -> Page | None:
        """The page after the previous one, or None if the request must be repeated as JSON."""
        offsets = {p["partition"]: p["next_offset"] for p in self._last}
        try:
            body, _ = await self._transport.once(
                "POST",
                "/v1/fetch",
                data=json.dumps({"partitions": self._wanted(offsets)}).encode(),
                content_type="application/json",
                headers={"Accept": BINARY_FETCH, "Wasmill-Verify": "crc32c"},
                expect=BINARY_FETCH,
            )
        except WasmillError as e:
            if e._refused_early:
                raise
            return None
        decoded = decode_fetch(body, self._topic, offsets)
        return Page(*decoded, offsets) if decoded and next_position(decoded[0]) != next_position(self._last) else None

    def _wanted(self, offsets: Mapping[int, int | str]) -> list[dict[str, Any]]:
        size = max(self._max_bytes // len(offsets), min(self._max_bytes, MIN_PARTITION_BYTES))
        return [{"topic": self._topic, "partition": p, "offset": o, "max_bytes": size} for p, o in offsets.items()]

    async def read_json(self, position: str) -> dict[str, Any]:
        """The next records, in the format of GET /v1/topics/{topic}/records."""
        if max(self._partitions, position.count(",") + 1) > MAX_URL_PARTITIONS:
            response = await self._read_partitions(position)
        else:
            response = await self._read_topic(position)
        for p in response["partitions"] if self._where else ():
            if "search" not in p:
                raise WasmillError("UNSUPPORTED_VERSION", "the broker has not applied the condition; upgrade the broker")
            self.searched += p["search"]["searched"]
            self.unevaluated += p["search"]["unevaluated"]
        self.open_transaction = any(p.get("search", {}).get("open_transaction") for p in response["partitions"])
        return response

    async def _read_topic(self, position: str) -> dict[str, Any]:
        query: dict[str, str | int] = {"offset": position, "text": "true", "max_bytes": self._max_bytes, **self._where}
        if self._wait:
            query["wait"] = f"{round(self._wait * 1000)}ms"
        response: dict[str, Any] = await self._transport.call(
            "GET", self._path + "/records", query=query, wait=self._wait, expect="next"
        )
        return response

    async def _read_partitions(self, position: str) -> dict[str, Any]:
        """Sends the position in request bodies. A partition that it does not name is read from the beginning."""
        pairs = [pair.split(":") for pair in position.split(",")] if _POSITION.fullmatch(position) else []
        offsets = dict.fromkeys(range(self._partitions), "earliest" if pairs else position)
        offsets |= {int(partition): offset for partition, offset in pairs if offset != "-1"}
        wanted = self._wanted(offsets)
        wait = self._wait if len(wanted) <= MAX_FETCH_PARTITIONS else min(self._wait, SHARED_WAIT)
        partitions: list[dict[str, Any]] = []
        for i in range(0, len(wanted), MAX_FETCH_PARTITIONS):
            attempt = functools.partial(self._fetch, wanted[i : i + MAX_FETCH_PARTITIONS], wait)
            partitions += await self._transport.retrying(attempt)
        return {
            "topic": self._topic,
            "records": [record for p in partitions for record in p["records"]],
            "partitions": partitions,
            "next": next_position(partitions),
        }

    async def _fetch(self, wanted: list[dict[str, Any]], wait: float) -> list[dict[str, Any]]:
        body = {"partitions": wanted, "wait_ms": round(wait * 1000), "text": True, **self._where}
        response = await self._transport.call("POST", "/v1/fetch", body, wait=wait, expect="partitions")
        partitions: list[dict[str, Any]] = response["partitions"]
        for p in partitions:
            if "error" in p:
                raise WasmillError.of({"partition": p["partition"], **p["error"]})
        return partitions
