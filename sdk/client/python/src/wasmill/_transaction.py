"""Records for several topics, and offsets of a group, that take effect together (docs/producing.md)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from datetime import datetime
from typing import Any

from ._errors import RecordRejected, TransactionAborted, WasmillError
from ._group import AsyncGroup, GroupFetch
from ._records import Record, Value, encode
from ._transport import Transport, segment

REQUEST_BYTES = 1 << 20
PAUSE = 0.2  # seconds, before the records of an aborted transaction are fetched again


class Transaction:
    """Takes records that readers get together or not at all. They are kept in memory until the commit."""

    def __init__(self) -> None:
        self.requests: dict[str, list[bytearray]] = {}  # by topic
        self.offsets: dict[str, Any] = {}  # group and position, if there are any
        self.over = False

    def send(
        self,
        topic: str,
        value: Value,
        *,
        key: Value = None,
        headers: Mapping[str, Value] | None = None,
        timestamp: datetime | None = None,
        partition: int | None = None,
    ) -> None:
        """Adds a record."""
        if self.over:
            raise RuntimeError("the transaction is over")
        line = encode(value, key, headers, timestamp, partition)
        bodies = self.requests.setdefault(topic, [])
        if not bodies or len(bodies[-1]) + len(line) > REQUEST_BYTES:
            bodies.append(bytearray())
        bodies[-1] += line


class AsyncTransactionalProducer:
    """Makes transactions, one at a time. Made by AsyncClient.transactional_producer."""

    def __init__(self, transport: Transport, transactional_id: str):
        self._transport = transport
        self._path = f"/v1/transactions/{segment(transactional_id)}/"
        self._current: dict[str, str] = {}
        self._used = False  # the current transaction has been begun, and the next one is not known
        self._turn = asyncio.Lock()  # covers both

    async def init(self, timeout: float) -> None:
        """Takes the transactional id over."""
        await self._next("init", {"timeout_ms": round(timeout * 1000)})

    @contextlib.asynccontextmanager
    async def transaction(self) -> AsyncIterator[Transaction]:
        """For `async with`: what the block sends is committed at its end, unless it raises. For errors see `commit`."""
        tx = Transaction()
        try:
            yield tx
        finally:
            tx.over = True
        await self.commit(tx)

    async def process(self, group: AsyncGroup, handle: Callable[[Transaction, Record], Awaitable[None]]) -> None:
        """Hands the records of a group's member to `handle`, until that raises.

        What it sends for the records of a fetch is committed in one transaction with their offsets: it takes effect exactly
        once, although `handle` is called again for those of an aborted transaction. A fetch that takes longer than a
        second is committed in several transactions.
        """
        fetch = await self._resume(group, None)
        while True:
            tx = Transaction()
            for record in fetch.until_checkpoint():
                await handle(tx, record)
            fetch = await self._checkpoint(group, fetch, tx)

    async def _checkpoint(self, group: AsyncGroup, fetch: GroupFetch, tx: Transaction) -> GroupFetch:
        """Commits the processed part of a fetch with its results, and returns the fetch to continue with."""
        tx.offsets = {"group": group.name, "position": fetch.position()}
        return await self._resume(group, fetch if await self._try_commit(tx) else None)

    async def _resume(self, group: AsyncGroup, fetch: GroupFetch | None) -> GroupFetch:
        async with self._turn:
            await self._settle()
        return await group._checkpoint(fetch, transactional=True)

    async def fetch(self, group: AsyncGroup) -> tuple[Transaction, list[Record]]:
        """The next records of a member, and a transaction that commits their offsets."""
        async with self._turn:
            await self._settle()
        records, position = await group.take()
        tx = Transaction()
        tx.offsets = {"group": group.name, "position": position}
        return tx, records

    async def commit_fetched(self, tx: Transaction) -> None:
        """`commit`, without an error where it helps to fetch the records again."""
        await self._try_commit(tx)

    async def _try_commit(self, tx: Transaction) -> bool:
        try:
            await self.commit(tx)
        except TransactionAborted as e:
            if not e.retriable:
                raise
            await asyncio.sleep(PAUSE)
            return False
        return True

    async def commit(self, tx: Transaction) -> None:
        """Writes the records of a transaction and commits it.

        After TransactionAborted nothing has taken effect. After a WasmillError all of it has or none; PRODUCER_FENCED
        says that another producer has the id, and this one must stop.
        """
        tx.over = True
        async with self._turn:
            await self._settle()
            self._used, written = True, False
            try:
                await self._write(tx)
                written = True
                await self._next("commit", {**self._current, **tx.offsets})
            except (WasmillError, RecordRejected) as e:
                if written and isinstance(e, WasmillError) and e.name != "TRANSACTION_ABORTABLE":
                    raise
                await self._settle()
                raise TransactionAborted(e) from e

    async def _write(self, tx: Transaction) -> None:
        for topic, bodies in tx.requests.items():
            for body in bodies:
                await self._request(topic, bytes(body))

    async def _request(self, topic: str, body: bytes) -> None:
        """Retried only if nothing can have been written. A body that is too large for a proxy is sent in halves."""
        path = f"/v1/topics/{segment(topic)}/records"
        options = {"query": self._current, "data": body, "content_type": "application/x-ndjson", "expect": "partitions"}
        try:
            result = await self._transport.call("POST", path, repeatable=False, **options)
        except WasmillError as e:
            if e.name != "HTTP_413" or len(lines := body.splitlines(keepends=True)) < 2:
                raise
            for half in lines[: len(lines) // 2], lines[len(lines) // 2 :]:
                await self._request(topic, b"".join(half))
            return
        for partition in result["partitions"]:
            if "error" in partition:
                raise WasmillError.of(partition["error"])
        if rejected := result.get("rejected"):
            raise RecordRejected(rejected[0]["message"], rejected[0]["code"], rejected[0].get("module", ""))

    async def _settle(self) -> None:
        """Ends a transaction that has failed, or whose commit got no answer."""
        if not self._used:
            return
        try:
            await self._next("abort", self._current)
        except WasmillError as e:
            if e.name != "INVALID_TXN_STATE":  # it is committed
                raise
            await self._next("commit", self._current)

    async def _next(self, verb: str, body: Mapping[str, Any]) -> None:
        answer = await self._transport.call("POST", self._path + verb, body, expect="transaction")
        self._current, self._used = {"transaction": answer["transaction"]}, False
