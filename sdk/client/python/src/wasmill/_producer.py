"""Writing records one by one, in batches."""

import asyncio
import itertools
from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from types import TracebackType

from ._chunk import MAX_RECORDS, Chunk
from ._errors import PartlyFailed, WasmillError, log
from ._produce import Outcomes, produce_batch
from ._records import Place, Value, encode
from ._transport import Transport


@dataclass
class _Failures:
    count: int = 0
    first: Exception | None = None


class AsyncProducer:
    """Gathers records into requests, which it sends one after the other: records of a partition keep their order.

    A request is repeated until it is answered, and its records are written once. Made by AsyncClient.producer.
    Leaving `async with` flushes. After a cancellation or KeyboardInterrupt, pending records fail instead.
    """

    def __init__(self, transport: Transport, topic: str, linger: float, batch_bytes: int, buffer_bytes: int):
        self._transport = transport
        self._topic = topic
        self._linger = linger
        self._batch_bytes = batch_bytes
        self._buffer_bytes = buffer_bytes
        self._waiting: deque[Chunk] = deque()
        self._in_flight: list[Chunk] = []
        self._bytes = 0  # of what waits, and of what is being sent
        self._room = asyncio.Event()  # set when _bytes has decreased
        self._due = asyncio.Event()  # a batch is full, or somebody waits for what is not
        self._sender: asyncio.Task[None] | None = None
        self._flushing = False  # the sender does not linger
        self._failures = _Failures()  # since the last flush

    async def send(
        self,
        value: Value,
        *,
        key: Value = None,
        headers: Mapping[str, Value] | None = None,
        timestamp: datetime | None = None,
        partition: int | None = None,
    ) -> asyncio.Future[Place | None]:
        """Hands over a record; waits only while the buffer is full.

        The future is where the record is written, None if a transform dropped or routed it. It fails with RecordRejected, or
        with the WasmillError for which the record is not written. Who does not look at it learns from flush.
        """
        line = encode(value, key, headers, timestamp, partition)
        size = len(line)
        if self._bytes + size > self._buffer_bytes:
            await self._wait_for_room(size)
        chunk = self._waiting[-1] if self._waiting else Chunk()
        index = len(chunk.lines)
        if index and (chunk.size + size > self._batch_bytes or index == MAX_RECORDS):
            chunk, index = Chunk(), 0
        written: asyncio.Future[Place | None] = asyncio.Future()
        chunk.futures[index] = written
        chunk.lines.append(line)
        chunk.size += size
        if index == 0:
            self._enqueue(chunk)
        else:
            self._bytes += size
        if self._bytes >= self._batch_bytes or index + 1 == MAX_RECORDS:
            self._due.set()
        return written

    async def _wait_for_room(self, size: int) -> None:
        while self._lacks_room(size):
            self._due.set()
            self._room.clear()
            await self._room.wait()

    def _enqueue(self, chunk: Chunk, full: bool = False) -> None:
        self._waiting.append(chunk)
        self._bytes += chunk.size
        if full or self._bytes >= self._batch_bytes:
            self._due.set()
        if self._sender is None:
            self._sender = asyncio.create_task(self._send_all())
            self._sender.add_done_callback(self._sender_done)

    def _lacks_room(self, size: int) -> bool:
        return self._bytes > 0 and self._bytes + size > self._buffer_bytes

    async def flush(self) -> None:
        """Returns when everything that was sent is written. Raises PartlyFailed when some of it is not."""
        failures = self._failures  # shared by concurrent calls, which must all raise
        if self._sender is not None:
            self._flushing = True
            self._due.set()
            await asyncio.wait([self._sender])
        if failures.first is not None:
            if self._failures is failures:
                self._failures = _Failures()
            raise PartlyFailed(failures.count, failures.first)

    async def __aenter__(self) -> AsyncProducer:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, _: BaseException | None, __: TracebackType | None) -> None:
        if kind is not None and issubclass(kind, asyncio.CancelledError | KeyboardInterrupt) and self._sender:
            self._sender.cancel()
        try:
            await self.flush()
        except PartlyFailed:
            if kind is None or issubclass(kind, SystemExit):  # otherwise the block's own exception propagates
                raise

    async def _send_all(self) -> None:
        """Sends until nothing waits. A batch that is not full waits for more records as long as `linger`."""
        while self._waiting:
            if self._linger > 0 and not self._flushing:
                timer = asyncio.get_running_loop().call_later(self._linger, self._due.set)
                await self._due.wait()
                timer.cancel()
            self._in_flight = self._next_batch()
            lines = list(itertools.chain.from_iterable(chunk.lines for chunk in self._in_flight))
            self._complete(await produce_batch(self._transport, self._topic, lines))
        self._sender, self._flushing = None, False
        self._due.clear()

    def _sender_done(self, sender: asyncio.Task[None]) -> None:
        """Fails the pending records of a sender that raised or was cancelled, even before it started."""
        if self._sender is not sender:
            return
        cause = asyncio.CancelledError() if sender.cancelled() else sender.exception()
        error = WasmillError("PRODUCER_STOPPED", f"the producer stopped before the record was acknowledged: {cause!r}")
        error.__cause__ = cause
        self._in_flight += self._waiting
        self._waiting.clear()
        self._sender, self._flushing = None, False
        self._complete(Outcomes([error] * sum(len(chunk.lines) for chunk in self._in_flight)))

    def _next_batch(self) -> list[Chunk]:
        batch: list[Chunk] = []
        size = records = 0
        while self._waiting:
            size, records = size + self._waiting[0].size, records + len(self._waiting[0].lines)
            if batch and (size > self._batch_bytes or records > MAX_RECORDS):
                return batch
            batch.append(self._waiting.popleft())
        self._due.clear()
        return batch

    def _complete(self, outcomes: Outcomes) -> None:
        """Ends the records in flight."""
        chunks, self._in_flight = self._in_flight, []
        self._bytes -= sum(chunk.size for chunk in chunks)
        self._room.set()
        self._count_failures(outcomes.errors)
        end = 0
        for chunk in chunks:
            begin, end = end, end + len(chunk.lines)
            chunk.complete(outcomes, begin)

    def _count_failures(self, errors: Sequence[Exception]) -> None:
        self._failures.count += len(errors)
        if errors and self._failures.first is None:
            self._failures.first = errors[0]
            log.warning("a record for topic %s failed; flush() reports the total: %s", self._topic, errors[0])
