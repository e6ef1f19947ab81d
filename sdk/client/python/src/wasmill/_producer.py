"""Writing records one by one, in batches."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Mapping
from concurrent.futures import Future, InvalidStateError
from dataclasses import dataclass
from datetime import datetime
from types import TracebackType
from typing import NamedTuple

from ._errors import PartlyFailed, WasmillError, log
from ._produce import Outcome, produce_batch
from ._records import Place, Value, encode
from ._transport import Transport

MAX_RECORDS = 10_000  # of a request


Written = asyncio.Future[Place | None] | Future[Place | None]


class _Waiting(NamedTuple):
    line: bytes
    written: Written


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
        self._waiting: list[_Waiting] = []
        self._in_flight: list[_Waiting] = []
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
        written: asyncio.Future[Place | None] = asyncio.get_running_loop().create_future()
        await self.put(encode(value, key, headers, timestamp, partition), written)
        return written

    async def put(self, line: bytes, written: Written) -> None:
        """send for a record that is encoded, whose future is there already."""
        if self._lacks_room(len(line)):
            await self._wait_for_room(len(line))
        self._enqueue(line, written)

    async def _wait_for_room(self, size: int) -> None:
        while self._lacks_room(size):
            self._due.set()
            self._room.clear()
            await self._room.wait()

    def _enqueue(self, line: bytes, written: Written) -> None:
        self._waiting.append(_Waiting(line, written))
        self._bytes += len(line)
        if self._bytes >= self._batch_bytes or len(self._waiting) >= MAX_RECORDS:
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
            outcomes = await produce_batch(self._transport, self._topic, [w.line for w in self._in_flight])
            self._complete(list(zip(self._in_flight, outcomes, strict=True)))
        self._sender, self._flushing = None, False
        self._due.clear()

    def _sender_done(self, sender: asyncio.Task[None]) -> None:
        """Fails the pending records of a sender that raised or was cancelled, even before it started."""
        if self._sender is not sender:
            return
        cause = asyncio.CancelledError() if sender.cancelled() else sender.exception()
        error = WasmillError("PRODUCER_STOPPED", f"the producer stopped before the record was acknowledged: {cause!r}")
        error.__cause__ = cause
        pending, self._waiting = self._in_flight + self._waiting, []
        self._sender, self._flushing = None, False
        self._complete([(w, error) for w in pending])

    def _next_batch(self) -> list[_Waiting]:
        size = 0
        for n, w in enumerate(self._waiting):
            size += len(w.line)
            if n == MAX_RECORDS or (n > 0 and size > self._batch_bytes):
                batch, self._waiting = self._waiting[:n], self._waiting[n:]
                return batch
        self._due.clear()
        batch, self._waiting = self._waiting, []
        return batch

    def _complete(self, outcomes: list[tuple[_Waiting, Outcome]]) -> None:
        self._in_flight = []
        self._bytes -= sum(len(w.line) for w, _ in outcomes)
        self._room.set()
        for w, outcome in outcomes:
            with contextlib.suppress(InvalidStateError, asyncio.InvalidStateError):  # the caller cancelled the future
                if isinstance(outcome, Exception):
                    self._count_failure(outcome)
                    w.written.set_exception(outcome)
                    w.written.exception()  # no warning for those who look at flush alone
                else:
                    w.written.set_result(outcome)

    def _count_failure(self, error: Exception) -> None:
        self._failures.count += 1
        if self._failures.first is None:
            self._failures.first = error
            log.warning("a record for topic %s failed; flush() reports the total: %s", self._topic, error)
