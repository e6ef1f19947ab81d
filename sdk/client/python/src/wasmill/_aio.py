"""The client for asyncio."""

import asyncio
import weakref
from collections.abc import Iterable, Mapping, Sequence
from types import TracebackType
from typing import Any
from urllib.parse import urlencode

from ._connectors import AsyncConnectors, AsyncLinks, AsyncSinks
from ._consumer import AsyncConsumer
from ._credentials import CredentialOptions, File, TokenSource
from ._errors import WasmillError
from ._group import AsyncGroup
from ._produce import Outcome, produce
from ._producer import AsyncProducer
from ._queue import AsyncQueue
from ._records import Record, Value, decode, encode
from ._security import AsyncSecurity
from ._transaction import AsyncTransactionalProducer
from ._transforms import AsyncTransforms
from ._transport import NO_CONTENT, Transport, segment


class AsyncClient:
    """Talks to a broker, or to any broker of a cluster.

    `server` is an address, or several with commas between them. `timeout` is how long one attempt of a call may take, and
    `retry_for` how long a call is repeated that fails for a moment, both in seconds. To be used in one event loop.

    `token` is a bearer token, or a function that returns one. The function is called before the first request, and again
    after a 401 response. `username` and `password` require https or a loopback address. `ca_file` replaces the system's
    CAs. `cert_file` and `key_file` are a client certificate. All three files are in PEM format.
    """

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
        credentials = CredentialOptions(
            token=token, username=username, password=password, ca_file=ca_file, cert_file=cert_file, key_file=key_file
        )
        self._transport = Transport([s.strip() for s in server.split(",")], timeout, retry_for, credentials)
        self._producers: weakref.WeakSet[AsyncProducer] = weakref.WeakSet()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, _: BaseException | None, __: TracebackType | None) -> None:
        busy = [p.__aexit__(kind, None, None) for p in self._producers if p._sender is not None]
        try:
            for error in await asyncio.gather(*busy, return_exceptions=True):
                if error is not None:
                    raise error
        finally:
            await self._transport.close()

    async def close(self) -> None:
        """Flushes the producers that have pending records, which may raise PartlyFailed, and closes the connections."""
        await self.__aexit__(None, None, None)

    async def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication: int = 0,
        config: Mapping[str, str] | None = None,
        exist_ok: bool = False,
    ) -> None:
        """Makes a topic. With `exist_ok` one of that name may be there, whatever its settings."""
        spec: dict[str, Any] = {"name": name, "partitions": partitions, "config": dict(config or {})}
        if replication:
            spec["replication"] = replication
        try:
            await self._transport.call("POST", "/v1/topics", spec, expect="name")
        except WasmillError as e:
            if not (exist_ok and e.name == "TOPIC_ALREADY_EXISTS"):
                raise

    async def topic(self, name: str) -> dict[str, Any]:
        """What the broker knows of a topic: its settings, and its partitions with their offsets."""
        info: dict[str, Any] = await self._transport.call("GET", f"/v1/topics/{segment(name)}", expect="name")
        return info

    async def topics(self) -> list[str]:
        """The names of all topics."""
        answer = await self._transport.call("GET", "/v1/topics", expect="topics")
        return [t["name"] for t in answer["topics"]]

    async def delete_topic(self, name: str) -> None:
        """Deletes a topic with its records."""
        await self._transport.call("DELETE", f"/v1/topics/{segment(name)}", expect=NO_CONTENT)

    async def table(self, name: str) -> dict[str, Any]:
        """A lookup table's state, size, lag, hits and misses. Raises NOT_FOUND if no stage uses the topic as a table."""
        info: dict[str, Any] = await self._transport.call("GET", f"/v1/tables/{segment(name)}", expect="name")
        return info

    async def tables(self) -> list[dict[str, Any]]:
        """Describes the topics that stages use as lookup tables."""
        response = await self._transport.call("GET", "/v1/tables", expect="tables")
        return list(response["tables"])

    async def row(self, table: str, key: str | bytes) -> Record | None:
        """The latest committed record of a key in a compacted topic or a view of one. None if there is no row."""
        path = f"/v1/tables/{segment(table)}/row?{urlencode({'key': key, 'text': 'true'})}"
        try:
            return decode(table, await self._transport.call("GET", path, expect="offset"))
        except WasmillError as e:
            if e.name == "UNKNOWN_ROW":
                return None
            raise

    async def state(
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
        query = {"key": key, "prefix": prefix, "after": after, "partition": partition, "stage": stage, "limit": limit}
        given = urlencode({name: value for name, value in query.items() if value is not None})
        path = f"/v1/derivations/{segment(derivation)}/state?{given}"
        state: dict[str, Any] = await self._transport.call("GET", path, expect="partitions")
        return state

    async def produce(self, topic: str, values: Iterable[Value]) -> list[Outcome]:
        """Writes values in one request, and says of each where it is written, or why not."""
        return await produce(self._transport, topic, [encode(v) for v in values])

    def producer(
        self, topic: str, *, linger: float = 0.005, batch_bytes: int = 1 << 20, buffer_bytes: int = 32 << 20
    ) -> AsyncProducer:
        """A producer, to be used with `async with`.

        A request is sent when it has `batch_bytes`, or `linger` seconds after its first record. `send` waits while more than
        `buffer_bytes` are not written yet.
        """
        producer = AsyncProducer(self._transport, topic, linger, batch_bytes, buffer_bytes)
        self._producers.add(producer)
        return producer

    async def transactional_producer(self, transactional_id: str, *, timeout: float = 60) -> AsyncTransactionalProducer:
        """A producer of transactions. One that had the id before is fenced, and what it left open is aborted.

        The broker aborts a transaction `timeout` seconds after its first write.
        """
        producer = AsyncTransactionalProducer(self._transport, transactional_id)
        await producer.init(timeout)
        return producer

    def consume(
        self,
        topic: str,
        *,
        start: str = "earliest",
        follow: bool = False,
        wait: float = 10,
        max_bytes: int = 1 << 20,
        where: str | None = None,
    ) -> AsyncConsumer:
        """A consumer of a topic or view.

        It begins at `start`: "earliest", "latest", a time in RFC 3339 form, or the `position` of an earlier consumer. With
        `follow` it waits for what comes, `wait` seconds in each request. With `where`, the broker returns only the records
        that match this condition of the built-in filter.
        """
        return AsyncConsumer(self._transport, topic, start, follow, wait, max_bytes, where)

    def group(
        self, group: str, topics: Sequence[str], *, start: str = "earliest", member: str = "", wait: float = 10
    ) -> AsyncGroup:
        """A member of a consumer group, to be used with `async with`. The members share the partitions of topics or views.

        The group begins at `start` in what it has not read yet: "earliest", "latest" or a time in RFC 3339 form. A consumer
        that comes back under the same name as `member` takes its place at once. A named member does not leave when it
        closes: its partitions wait for it until its session times out.
        """
        return AsyncGroup(self._transport, group, topics, start, member, wait)

    def queue(self, name: str) -> AsyncQueue:
        """The work queue of that name; its `set` makes it."""
        return AsyncQueue(self._transport, name)

    def transforms(self) -> AsyncTransforms:
        """The calls for modules and write pipelines."""
        return AsyncTransforms(self._transport)

    def links(self) -> AsyncLinks:
        """The calls for links, which copy topics from another cluster."""
        return AsyncLinks(self._transport)

    def sinks(self) -> AsyncSinks:
        """The calls for sinks, which deliver a topic to an HTTP endpoint or another cluster."""
        return AsyncSinks(self._transport)

    def sources(self) -> AsyncConnectors:
        """The calls for sources, which receive webhooks."""
        return AsyncConnectors(self._transport, "sources")

    def security(self) -> AsyncSecurity:
        """The calls for users, tokens, ACLs, quotas and secrets."""
        return AsyncSecurity(self._transport)
