"""Reading a topic or view from a position on."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import Any

from ._reader import Page, TopicReader, next_position
from ._records import Record
from ._transport import Transport


class AsyncConsumer:
    """Reads all partitions of a topic or view, records of each in their order. Made by AsyncClient.consume.

    Iterating gives records one by one; `poll` gives what one request brings. Without `follow` the iteration ends where
    nothing more is there.
    """

    def __init__(
        self,
        transport: Transport,
        topic: str,
        start: str,
        follow: bool,
        wait: float,
        max_bytes: int,
        where: str | None = None,
    ):
        self._reader = TopicReader(transport, topic, wait if follow else 0.0, max_bytes, where)
        self._topic = topic
        self._follow = follow
        self._start = start
        self._next: dict[int, int] = {}  # by partition: the offset after the last record that was given out

    @property
    def position(self) -> str:
        """Where to go on after the last record that was given out: `start` of a later consumer."""
        return ",".join(f"{partition}:{offset}" for partition, offset in self._next.items()) or self._start

    @property
    def searched(self) -> int:
        """With `where`: the records that the broker has searched so far."""
        return self._reader.searched

    @property
    def unevaluated(self) -> int:
        """With `where`: the records that were left out because the condition could not be evaluated for them."""
        return self._reader.unevaluated

    @property
    def open_transaction(self) -> bool:
        """With `where`: an open transaction hides later records. The search is incomplete; continue at `position`."""
        return self._reader.open_transaction

    def seek(self, start: str) -> None:
        """Goes on at another place: "earliest", "latest", a time in RFC 3339 form, or a position.

        In a loop over the consumer, the next record comes from the new position.
        """
        self._start, self._next = start, {}

    async def poll(self) -> list[Record]:
        """The next records; none if none has come in time, and without `follow` none at the end."""
        while page := await self._next_page():
            records = list(page.records)
            self._next = page.ends()
            if records or self._follow:  # a view or a condition can leave out a whole page
                return records
        return []

    async def __aiter__(self) -> AsyncIterator[Record]:
        while page := await self._next_page():
            for record in self._give(page):
                yield record

    async def fetch(self) -> dict[str, Any] | None:
        """The JSON response to one request; None at the end."""
        answer = await self._read(self._reader.read_json)
        return None if self._ended(answer["partitions"]) else answer

    def give(self, answer: dict[str, Any]) -> Iterator[Record]:
        """The records of a response from `fetch`. The position moves with them."""
        return self._give(Page.of(self._topic, answer))

    async def _next_page(self) -> Page | None:
        page = await self._read(self._reader.read)
        return None if self._ended(page.partitions) else page

    async def _read[T](self, read: Callable[[str], Awaitable[T]]) -> T:
        while True:
            if await self._reader.topic_was_recreated():
                self.seek("earliest")
            offsets = self._next
            result = await read(self.position)
            if self._next is offsets:  # no seek during the request
                return result

    def _ended(self, partitions: list[dict[str, Any]]) -> bool:
        return not self._follow and next_position(partitions) == self.position

    def _give(self, page: Page) -> Iterator[Record]:
        ends = page.ends()
        self._next = offsets = ends | page.starts
        for record in page.records:
            offsets[record.partition] = record.offset + 1
            yield record
            if self._next is not offsets:  # replaced by a seek
                return
        offsets |= ends
