"""The client for threads: an AsyncClient in an event loop of its own."""

import asyncio
import atexit
import contextlib
import functools
import inspect
import mmap
import os
import sys
import threading
import weakref
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from datetime import datetime
from types import TracebackType
from typing import Any

from ._aio import AsyncClient
from ._chunk import MAX_RECORDS, Chunk, LazyFuture
from ._connectors import AsyncConnectors, AsyncLinks, AsyncSinks
from ._consumer import AsyncConsumer
from ._credentials import File, TokenSource
from ._group import AsyncGroup
from ._produce import Outcome
from ._producer import AsyncProducer
from ._queue import AsyncQueue, Delivery
from ._records import Place, Record, Value, encode
from ._security import AsyncSecurity
from ._transaction import AsyncTransactionalProducer, Transaction
from ._transforms import AsyncTransforms

_CLEANUP_TIMEOUT = 1.0  # seconds for an interrupted call to clean up, such as to release queue records
_CLOSED = "the client is closed or belongs to the parent process; create a new client"
_MADV_WIPEONFORK = 18  # of Linux; the mmap module does not define it


def _flag_cleared_by_fork() -> mmap.mmap | bytearray:
    """A byte that is 1 in this process and 0 in its children, or always 0 where the system cannot clear it.

    os.register_at_fork would miss a fork by native code, such as that of uWSGI.
    """
    if sys.platform == "linux":
        with contextlib.suppress(OSError):
            flag = mmap.mmap(-1, 1, mmap.MAP_PRIVATE)
            flag.madvise(_MADV_WIPEONFORK)
            flag[0] = 1
            return flag
    return bytearray(1)


class _Loop:
    """An event loop in a thread."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self.loop.run_forever, name="wasmill", daemon=True)
        self._thread.start()
        self._pid = os.getpid()
        self._stopped = False
        self.surely_running = _flag_cleared_by_fork()  # if its byte is 1, `running` and its system call can be skipped
        self._mutex = threading.Lock()  # orders the submission of work and the stop

    @property
    def running(self) -> bool:
        """False after stop, and in a forked process, which does not inherit the thread."""
        return not self._stopped and self._pid == os.getpid()

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Waits for what work returns. If that is interrupted, so is the work."""
        ended = threading.Event()

        async def watched() -> T:
            try:
                return await work
            finally:
                ended.set()

        with self._mutex:
            if not self.running:
                work.close()
                raise RuntimeError(_CLOSED)
            future = asyncio.run_coroutine_threadsafe(watched(), self.loop)
        try:
            return future.result()
        finally:
            if future.cancel():
                ended.wait(_CLEANUP_TIMEOUT)

    def blocking[**P, T](self, method: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, T]:
        """A function with the signature and documentation of a coroutine function, which waits for its result."""

        @functools.wraps(method)
        def call(*args: P.args, **kwargs: P.kwargs) -> T:
            return self.run(method(*args, **kwargs))

        return call

    def stop(self, cleanup: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Cancels the calls of other threads, which would otherwise wait forever, runs cleanup and ends the thread."""

        async def cancel_all() -> None:
            tasks = asyncio.all_tasks() - {asyncio.current_task()}
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await cleanup()

        with self._mutex:
            if self._stopped:
                return
            self._stopped = True
            self.surely_running[0] = 0
        asyncio.run_coroutine_threadsafe(cancel_all(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join()
        self.loop.close()


_open_clients: set[Client] = set()


@atexit.register  # on import, so that it runs after the application's own handlers, which may use a client
def _close_clients() -> None:
    with contextlib.ExitStack() as stack:
        for client in list(_open_clients):
            stack.callback(client.close)


class Client:
    """AsyncClient for threads: see there. Safe for concurrent use."""

    def __init__(
        self,
        server: str = "http://127.0.0.1:8640",
        *,
        timeout: float = 30,
        retry_for: float = 60,
        token: str | TokenSource | None = None,
        username: str | None = None,
        password: str | None = None,
        ca_file: File | None = None,
        cert_file: File | None = None,
        key_file: File | None = None,
    ):
        self._client = AsyncClient(
            server,
            timeout=timeout,
            retry_for=retry_for,
            token=token,
            username=username,
            password=password,
            ca_file=ca_file,
            cert_file=cert_file,
            key_file=key_file,
        )
        self._loop = _Loop()
        self._producers: weakref.WeakSet[Producer] = weakref.WeakSet()
        _open_clients.add(self)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: type[BaseException] | None, _: BaseException | None, __: TracebackType | None) -> None:
        _open_clients.discard(self)
        if not self._loop.running:
            return
        try:
            self._loop.run(self._drain(kind))
        finally:
            self._loop.stop(self._client.close)

    async def _drain(self, kind: type[BaseException] | None) -> None:
        for producer in list(self._producers):
            producer._close()
        await self._client.__aexit__(kind, None, None)

    def close(self) -> None:
        """See AsyncClient.close. The client cannot be used afterwards. Also called when the interpreter exits."""
        self.__exit__(None, None, None)

    def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication: int = 0,
        config: Mapping[str, str] | None = None,
        exist_ok: bool = False,
    ) -> None:
        """Makes a topic. With `exist_ok` one of that name may be there, whatever its settings."""
        self._loop.run(
            self._client.create_topic(name, partitions=partitions, replication=replication, config=config, exist_ok=exist_ok)
        )

    def topic(self, name: str) -> dict[str, Any]:
        """What the broker knows of a topic: its settings, and its partitions with their offsets."""
        return self._loop.run(self._client.topic(name))

    def topics(self) -> list[str]:
        """The names of all topics."""
        return self._loop.run(self._client.topics())

    def delete_topic(self, name: str) -> None:
        """Deletes a topic with its records."""
        self._loop.run(self._client.delete_topic(name))

    def table(self, name: str) -> dict[str, Any]:
        """A lookup table's state, size, lag, hits and misses. Raises NOT_FOUND if no stage uses the topic as a table."""
        return self._loop.run(self._client.table(name))

    def tables(self) -> list[dict[str, Any]]:
        """Describes the topics that stages use as lookup tables."""
        return self._loop.run(self._client.tables())

    def row(self, table: str, key: str | bytes) -> Record | None:
        """The latest committed record of a key in a compacted topic or a view of one. None if there is no row."""
        return self._loop.run(self._client.row(table, key))

    def state(
        self,
        derivation: str,
        *,
        key: str | bytes | None = None,
        prefix: str | bytes | None = None,
        after: str | bytes | None = None,
        partition: int | None = None,
        stage: str | None = None,
        limit: int | None = None,
    ) -> dict[str, Any]:
        """A derivation's state as of its last checkpoints: under "partitions", the "entries" of each one."""
        read = self._client.state(
            derivation, key=key, prefix=prefix, after=after, partition=partition, stage=stage, limit=limit
        )
        return self._loop.run(read)

    def produce(self, topic: str, values: Iterable[Value]) -> list[Outcome]:
        """Writes values in one request, and says of each where it is written, or why not."""
        return self._loop.run(self._client.produce(topic, values))

    def producer(
        self, topic: str, *, linger: float = 0.005, batch_bytes: int = 1 << 20, buffer_bytes: int = 32 << 20
    ) -> Producer:
        """A producer, to be used with `with`: see AsyncClient.producer."""
        producer = Producer(
            self._loop,
            self._client.producer(topic, linger=linger, batch_bytes=batch_bytes, buffer_bytes=buffer_bytes),
            linger,
        )
        self._producers.add(producer)
        return producer

    def transactional_producer(self, transactional_id: str, *, timeout: float = 60) -> TransactionalProducer:
        """A producer of transactions: see AsyncClient.transactional_producer."""
        producer = self._loop.run(self._client.transactional_producer(transactional_id, timeout=timeout))
        return TransactionalProducer(self._loop, producer)

    def consume(
        self,
        topic: str,
        *,
        start: str = "earliest",
        follow: bool = False,
        wait: float = 10,
        max_bytes: int = 1 << 20,
        where: str | None = None,
    ) -> Consumer:
        """A consumer of a topic or view: see AsyncClient.consume."""
        consumer = self._client.consume(topic, start=start, follow=follow, wait=wait, max_bytes=max_bytes, where=where)
        return Consumer(self._loop, consumer)

    def group(
        self, group: str, topics: Sequence[str], *, start: str = "earliest", member: str = "", wait: float = 10
    ) -> Group:
        """A member of a consumer group, to be used with `with`: see AsyncClient.group."""
        return Group(self._loop, self._client.group(group, topics, start=start, member=member, wait=wait))

    def queue(self, name: str) -> Queue:
        """The work queue of that name; its `set` makes it."""
        return Queue(self._loop, self._client.queue(name))

    def transforms(self) -> Transforms:
        """The calls for modules and write pipelines."""
        return Transforms(self._loop, self._client.transforms())

    def links(self) -> Links:
        """The calls for links, which copy topics from another cluster."""
        return Links(self._loop, self._client.links())

    def sinks(self) -> Sinks:
        """The calls for sinks, which deliver a topic to an HTTP endpoint or another cluster."""
        return Sinks(self._loop, self._client.sinks())

    def sources(self) -> Connectors:
        """The calls for sources, which receive webhooks."""
        return Connectors(self._loop, self._client.sources())

    def security(self) -> Security:
        """The calls for users, tokens, ACLs, quotas and secrets."""
        return Security(self._loop, self._client.security())


class Producer:
    """AsyncProducer for threads. Safe for concurrent use."""

    def __init__(self, loop: _Loop, producer: AsyncProducer, linger: float):
        self._loop = loop
        self._producer = producer
        self._linger = linger
        self._kept = Chunk()  # the event loop gets many records at once, because waking it is expensive
        self._chunk_bytes = min(producer._batch_bytes, producer._buffer_bytes)
        self._room = 0  # a size that _kept may reach; the buffer only drains until _kept is passed on
        self._running = loop.surely_running
        self._closed = False
        self._mutex = threading.Lock()  # covers _kept, _room and _closed

    def send(
        self,
        value: Value,
        *,
        key: Value = None,
        headers: Mapping[str, Value] | None = None,
        timestamp: datetime | None = None,
        partition: int | None = None,
    ) -> Future[Place | None]:
        """Hands over a record; waits only while the buffer is full. For the future see AsyncProducer.send."""
        line = encode(value, key, headers, timestamp, partition)
        while True:
            with self._mutex:
                chunk = self._kept
                index, size = len(chunk.lines), chunk.size + len(line)
                # The first record of a chunk gets the full check, because an emulator may ignore madvise.
                if 0 < index < MAX_RECORDS and size <= self._room and self._running[0] or self._admit(index, size):
                    chunk.lines.append(line)
                    chunk.size = size
                    return LazyFuture(chunk, index)
            self._make_room(len(line))

    def _admit(self, index: int, size: int) -> bool:
        """Whether the kept chunk can take a record at `index`, and grow to `size`. Requires the mutex."""
        if self._closed or not self._loop.running:
            raise RuntimeError(_CLOSED)
        self._room = min(self._chunk_bytes, self._producer._buffer_bytes - self._producer._bytes)
        if index:
            return index < MAX_RECORDS and size <= self._room
        if self._producer._lacks_room(size):
            return False
        self._pass_on_after(self._linger if size < self._chunk_bytes else 0)
        return True

    def _make_room(self, size: int) -> None:
        self._loop.run(self._after_kept(lambda: self._producer._wait_for_room(size), full=True))

    def _pass_on_after(self, delay: float) -> None:
        self._loop.loop.call_soon_threadsafe(self._loop.loop.call_later, delay, self._pass_on, False)

    def _pass_on(self, full: bool = False) -> None:
        """Runs in the event loop. It never waits, so an interrupt cannot lose records between the two buffers."""
        with self._mutex:
            if self._kept.lines:
                self._producer._enqueue(self._kept, full)
                self._kept = Chunk()

    async def _after_kept(self, step: Callable[[], Coroutine[Any, Any, None]], full: bool = False) -> None:
        self._pass_on(full)
        await step()

    def _close(self) -> None:
        """Runs in the event loop when the client closes."""
        with self._mutex:
            self._closed = True
        self._pass_on()

    def flush(self) -> None:
        """Returns when everything that was sent is written. Raises PartlyFailed when some of it is not."""
        self._loop.run(self._after_kept(self._producer.flush))

    def __enter__(self) -> Producer:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self._loop.run(self._after_kept(lambda: self._producer.__aexit__(kind, error, trace)))


class TransactionalProducer:
    """AsyncTransactionalProducer for threads: see there."""

    def __init__(self, loop: _Loop, producer: AsyncTransactionalProducer):
        self._loop = loop
        self._producer = producer

    @contextlib.contextmanager
    def transaction(self) -> Iterator[Transaction]:
        """For `with`: what the block sends is committed at its end, unless it raises."""
        tx = Transaction()
        try:
            yield tx
        finally:
            tx.over = True
        self._loop.run(self._producer.commit(tx))

    def process(self, group: Group, handle: Callable[[Transaction, Record], None]) -> None:
        """Hands the records of a group's member to `handle`, until that raises. What it sends takes effect exactly once."""
        call: Callable[[Transaction, Record], object] = handle
        fetch = self._loop.run(self._producer._resume(group._group, None))
        while True:
            tx = Transaction()
            for record in fetch.until_checkpoint():
                if inspect.isawaitable(call(tx, record)):  # its offset would be committed without results
                    raise TypeError("the handler is asynchronous; use AsyncClient")
            fetch = self._loop.run(self._producer._checkpoint(group._group, fetch, tx))


class Consumer:
    """AsyncConsumer for threads. To be used by one at a time."""

    def __init__(self, loop: _Loop, consumer: AsyncConsumer):
        self._loop = loop
        self._consumer = consumer

    @property
    def position(self) -> str:
        """Where to go on after the last record that was given out: `start` of a later consumer."""
        return self._consumer.position

    @property
    def searched(self) -> int:
        """With `where`: the records that the broker has searched so far."""
        return self._consumer.searched

    @property
    def unevaluated(self) -> int:
        """With `where`: the records that were left out because the condition could not be evaluated for them."""
        return self._consumer.unevaluated

    @property
    def open_transaction(self) -> bool:
        """With `where`: an open transaction hides later records. The search is incomplete; continue at `position`."""
        return self._consumer.open_transaction

    def seek(self, start: str) -> None:
        """Goes on at another place: "earliest", "latest", a time in RFC 3339 form, or a position."""
        self._consumer.seek(start)

    def poll(self) -> list[Record]:
        """The next records; none if none has come in time, and without `follow` none at the end."""
        return self._loop.run(self._consumer.poll())

    def __iter__(self) -> Iterator[Record]:
        while page := self._loop.run(self._consumer._next_page()):
            yield from self._consumer._give(page)


class Group:
    """AsyncGroup for threads. To be used by one at a time."""

    def __init__(self, loop: _Loop, group: AsyncGroup):
        self._loop = loop
        self._group = group

    def __enter__(self) -> Group:
        self._loop.run(self._group.__aenter__())
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self._loop.run(self._group.__aexit__(kind, error, trace))

    def __iter__(self) -> Iterator[Record]:
        fetch = None
        while True:
            fetch = self._loop.run(self._group._checkpoint(fetch))
            yield from fetch.until_checkpoint()

    def commit(self) -> None:
        """Has the group remember what is done: see AsyncGroup.commit."""
        self._loop.run(self._group.commit())


class Queue:
    """AsyncQueue for threads: see there. Safe for concurrent use."""

    def __init__(self, loop: _Loop, queue: AsyncQueue):
        self.set = loop.blocking(queue.set)
        self.describe = loop.blocking(queue.describe)
        self.delete = loop.blocking(queue.delete)
        self.receive = loop.blocking(queue.receive)
        self.ack = loop.blocking(queue.ack)
        self.nack = loop.blocking(queue.nack)
        self.release = loop.blocking(queue.release)
        self.reject = loop.blocking(queue.reject)
        self.extend = loop.blocking(queue.extend)

    def __iter__(self) -> Iterator[Delivery]:
        while True:
            yield from self.receive()


class Transforms:
    """AsyncTransforms for threads. Safe for concurrent use."""

    def __init__(self, loop: _Loop, transforms: AsyncTransforms):
        self.push_module = loop.blocking(transforms.push_module)
        self.modules = loop.blocking(transforms.modules)
        self.module = loop.blocking(transforms.module)
        self.delete_module = loop.blocking(transforms.delete_module)
        self.set_pipeline = loop.blocking(transforms.set_pipeline)
        self.pipeline = loop.blocking(transforms.pipeline)
        self.delete_pipeline = loop.blocking(transforms.delete_pipeline)


class Connectors:
    """AsyncConnectors for threads. Safe for concurrent use."""

    def __init__(self, loop: _Loop, connectors: AsyncConnectors):
        self.list = loop.blocking(connectors.list)
        self.get = loop.blocking(connectors.get)
        self.set = loop.blocking(connectors.set)
        self.pause = loop.blocking(connectors.pause)
        self.resume = loop.blocking(connectors.resume)
        self.delete = loop.blocking(connectors.delete)


class Links(Connectors):
    """AsyncLinks for threads. Safe for concurrent use."""

    def __init__(self, loop: _Loop, links: AsyncLinks):
        super().__init__(loop, links)
        self.promote = loop.blocking(links.promote)


class Sinks(Connectors):
    """AsyncSinks for threads. Safe for concurrent use."""

    def __init__(self, loop: _Loop, sinks: AsyncSinks):
        super().__init__(loop, sinks)
        self.skip = loop.blocking(sinks.skip)
        self.redeliver = loop.blocking(sinks.redeliver)


class Security:
    """AsyncSecurity for threads: see there. Safe for concurrent use."""

    def __init__(self, loop: _Loop, security: AsyncSecurity):
        self.whoami = loop.blocking(security.whoami)
        self.check = loop.blocking(security.check)
        self.users = loop.blocking(security.users)
        self.set_user = loop.blocking(security.set_user)
        self.delete_user = loop.blocking(security.delete_user)
        self.tokens = loop.blocking(security.tokens)
        self.create_token = loop.blocking(security.create_token)
        self.revoke_token = loop.blocking(security.revoke_token)
        self.acls = loop.blocking(security.acls)
        self.create_acls = loop.blocking(security.create_acls)
        self.delete_acls = loop.blocking(security.delete_acls)
        self.roles = loop.blocking(security.roles)
        self.quotas = loop.blocking(security.quotas)
        self.set_quota = loop.blocking(security.set_quota)
        self.delete_quota = loop.blocking(security.delete_quota)
        self.secrets = loop.blocking(security.secrets)
        self.set_secret = loop.blocking(security.set_secret)
        self.delete_secret = loop.blocking(security.delete_secret)
