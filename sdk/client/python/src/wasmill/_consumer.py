"""Reading a topic or view from a position on."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import Any

from ._reader import TopicReader
from ._records import Record, decode
from ._transport import Transport


class AsyncConsumer:
    """Reads all partitions of a topic or view, records of each in their order. Made by AsyncClient.consume.

    Iterating gives records one by one; `poll` gives what one request brings. Without `follow` the iteration ends where
    nothing more is there.
    """

    def __init__(self, transport: Transport, topic: str, start: str, follow: bool, wait: float, max_bytes: int):
        self._reader = TopicReader(transport, topic, wait if follow else 0.0, max_bytes)
        self._topic = topic
        self._follow = follow
        self._start = start
        self._next: dict[int, int] = {}  # by partition: the offset after the last record that was given out

    @property
    def position(self) -> str:
        """Where to go on after the last record that was given out: `start` of a later consumer."""
        return ",".join(f"{partition}:{offset}" for partition, offset in self._next.items()) or self._start

    def seek(self, start: str) -> None:
        """Goes on at another place: "earliest", "latest", a time in RFC 3339 form, or a position.

        In a loop over the consumer, the next record comes from the new position.
        """
        self._start, self._next = start, {}

    async def poll(self) -> list[Record]:
        """The next records; none if none has come in time, and without `follow` none at the end."""
        answer = await self.fetch()
        return list(self.give(answer)) if answer else []

    async def __aiter__(self) -> AsyncIterator[Record]:
        while (answer := await self.fetch()) is not None:
            for record in self.give(answer):
                yield record

    async def fetch(self) -> dict[str, Any] | None:
        """The answer to one request; None at the end."""
        while True:
            if await self._reader.topic_was_recreated():
                self.seek("earliest")
            offsets, position = self._next, self.position
            answer = await self._reader.read(position)
            if self._next is offsets:  # no seek during the request
                ended = not self._follow and not answer["records"] and answer["next"] == position
                return None if ended else answer

    def give(self, answer: dict[str, Any]) -> Iterator[Record]:
        """The records of an answer. The position moves with them."""
        ends = {p["partition"]: p["next_offset"] for p in answer["partitions"]}
        self._next = offsets = ends | {r["partition"]: r["offset"] for r in reversed(answer["records"])}
        for r in answer["records"]:
            record = decode(self._topic, r)
            offsets[record.partition] = record.offset + 1
            yield record
            if self._next is not offsets:  # replaced by a seek
                return
        offsets |= ends
