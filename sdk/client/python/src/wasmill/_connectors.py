"""Links, sinks and sources (docs/links.md, docs/sinks.md, docs/sources.md)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ._transport import NO_CONTENT, Transport, segment

Json = dict[str, Any]
JsonList = list[Json]


class AsyncConnectors:
    """Administers the connectors of one kind. Arguments and results have the fields of the HTTP API."""

    def __init__(self, transport: Transport, collection: str):
        self._transport = transport
        self._collection = collection

    async def list(self) -> JsonList:
        """Describes the connectors."""
        response = await self._transport.call("GET", f"/v1/{self._collection}", expect=self._collection)
        return list(response[self._collection])

    async def get(self, name: str) -> Json:
        """A connector's `state`, `spec` and `status`."""
        return await self._describe("GET", name, None)

    async def set(self, name: str, spec: Mapping[str, Any]) -> Json:
        """Creates a connector, or replaces its settings. A paused one stays paused."""
        return await self._describe("PUT", name, dict(spec))

    async def pause(self, name: str) -> Json:
        """Pauses a connector."""
        return await self._describe("PATCH", name, {"paused": True})

    async def resume(self, name: str) -> Json:
        """Resumes a paused or halted connector."""
        return await self._describe("PATCH", name, {"paused": False})

    async def delete(self, name: str) -> None:
        """Deletes a connector."""
        await self._transport.call("DELETE", self._path(name), expect=NO_CONTENT)

    def _path(self, name: str) -> str:
        return f"/v1/{self._collection}/{segment(name)}"

    async def _describe(self, method: str, name: str, body: object) -> Json:
        return dict(await self._transport.call(method, self._path(name), body, expect="state"))


class AsyncLinks(AsyncConnectors):
    """Administers links."""

    def __init__(self, transport: Transport):
        super().__init__(transport, "links")

    async def promote(self, name: str, *, topics: Sequence[str] | None = None, force: bool = False) -> Json:
        """Makes linked topics writable; by default all of them. Without `force`, it fails while records are missing."""
        if topics is not None and (isinstance(topics, str) or not topics):
            raise ValueError("topics must be a list of names; omit it to promote all topics")
        body = {"topics": list(topics or ()), "force": force}
        path = f"{self._path(name)}/promote"
        return dict(await self._transport.call("POST", path, body, expect="complete", repeatable=False))
