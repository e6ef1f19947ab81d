"""Links, sinks and sources (docs/links.md, docs/sinks.md, docs/sources.md)."""

import uuid
from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any

from ._errors import WasmillError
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


class AsyncSinks(AsyncConnectors):
    """Administers sinks."""

    def __init__(self, transport: Transport):
        super().__init__(transport, "sinks")

    async def skip(self, name: str, *, partition: int, offset: int) -> Json:
        """Gives up a record at its next failure, and resumes a halted sink. The record is dead-lettered if possible."""
        body = {"skip": {"partition": partition, "offset": offset}}
        return dict(await self._transport.call("PATCH", self._path(name), body, expect="state", repeatable=False))

    async def redeliver(self, name: str, dead_letter_topic: str, *, again: bool = False) -> Json:
        """Sends a sink its dead letters once more. Without `again`, it omits those that were redelivered before.

        Returns the numbers `delivered` and `duplicates`, and the list `rejected` with the `partition`, `offset` and
        `message` of each dead letter that failed again.
        """
        path = f"/v1/topics/{segment(dead_letter_topic)}"
        topic = await self._transport.call("GET", path, expect="partition_state")
        replay = {"id": uuid.uuid4().hex, "destination": f"sink:{name}", "again": again}
        report: Json = {"delivered": 0, "duplicates": 0, "rejected": []}
        for state in topic["partition_state"]:
            async for letter in self._replay(path, state, replay):
                if letter["outcome"] == "stored":
                    report["delivered"] += 1
                elif letter["outcome"] == "duplicate":
                    report["duplicates"] += 1
                elif letter["outcome"] == "rejected":
                    place = {"partition": state["partition"], "offset": letter["offset"]}
                    report["rejected"].append({**place, "message": letter.get("message", "")})
        return report

    async def _replay(self, topic_path: str, state: Json, replay: Json) -> AsyncIterator[Json]:
        """Replays one partition. If a request stops early, the next one retries its dead letter or fails."""
        partition, offset, end = state["partition"], state["log_start_offset"], state["high_watermark"]
        if state.get("error") and state["state"] != "failed":  # its offsets are unknown
            raise WasmillError("PARTITION_UNAVAILABLE", f"partition {partition}: {state['error']}", retriable=True)
        path = f"{topic_path}/partitions/{partition}/dead-letters/replay"
        while offset < end:
            body = {**replay, "offset": offset, "end_offset": end}
            page = await self._transport.call("POST", path, body, expect="next_offset")
            if page["next_offset"] <= offset:
                detail = f"offset {offset} of partition {partition} is not readable yet; retry"
                raise WasmillError("PARTITION_UNAVAILABLE", detail, retriable=True)
            offset = page["next_offset"]
            for letter in page["results"]:
                yield letter
