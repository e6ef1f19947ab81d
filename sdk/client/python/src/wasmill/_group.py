"""Reading topics as a member of a consumer group (docs/consuming.md)."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator, Sequence
from types import TracebackType
from typing import Any

from ._errors import WasmillError
from ._records import Record, decode
from ._transport import Transport, segment

ALIVE_EVERY = 10.0  # seconds; a member that is silent for 45 loses its partitions


class AsyncGroup:
    """A member of a consumer group: it reads the partitions that the group gives it. Made by AsyncClient.group.

    To be used with `async with`. A record is done when the next one is asked for: the one at which a consumer stops
    comes again. What is done is committed before more is fetched, and when the member leaves.
    """

    def __init__(self, transport: Transport, group: str, topics: Sequence[str], start: str, member: str, wait: float):
        self.name = group
        self._transport = transport
        self._path = f"/v1/groups/{segment(group)}/"
        self._joining = {"topics": list(topics), "start": start, **({"member": member} if member else {})}
        self._wait = wait
        self._member: dict[str, Any] = {}  # who this is in which generation; empty before it has joined
        self._next: dict[tuple[str, int], int] = {}  # by partition: the offset after the last record that is done
        self._alive: asyncio.Task[None] | None = None

    async def __aenter__(self) -> AsyncGroup:
        await self._join()
        self._alive = asyncio.create_task(self._stay())
        return self

    async def __aexit__(self, _: type[BaseException] | None, __: BaseException | None, ___: TracebackType | None) -> None:
        if self._alive is not None:
            self._alive.cancel()
        await self.commit()
        await self._say("leave", self._position())

    async def __aiter__(self) -> AsyncIterator[Record]:
        while True:
            for record in self.give(await self.fetch()):
                yield record
            await self.commit()

    async def fetch(self) -> dict[str, Any]:
        """The answer to one request for records; there may be none in it."""
        while True:
            body = {**self._position(), "wait_ms": round(self._wait * 1000), "text": True}
            try:
                answer: dict[str, Any] = await self._transport.call("POST", self._path + "fetch", body, wait=self._wait)
                return answer
            except WasmillError as e:
                if e.name != "UNKNOWN_MEMBER_ID":  # others have its partitions
                    raise
            await self._join()

    def give(self, answer: dict[str, Any]) -> Iterator[Record]:
        """The records of an answer. The position moves behind each when the next one is asked for."""
        self._follow(answer["position"])
        ends = dict(self._next)
        for p in answer["partitions"]:
            if p["records"]:
                self._next[p["topic"], p["partition"]] = p["records"][0]["offset"]
        for p in answer["partitions"]:
            for r in p["records"]:
                yield decode(p["topic"], r)
                self._next[p["topic"], p["partition"]] = r["offset"] + 1
        self._next = ends

    async def take(self) -> tuple[list[Record], dict[str, Any]]:
        """Records and the position behind them, for a transaction to commit. The member goes on from what is committed."""
        answer = await self.fetch()
        records = list(self.give(answer))
        self._next = {}
        return records, answer["position"]

    async def commit(self) -> None:
        """Has the group remember what is done. Where others have a partition by now, they go on where it was committed."""
        await self._say("commit", self._position())

    def _position(self) -> dict[str, Any]:
        offsets = [{"topic": t, "partition": p, "offset": offset} for (t, p), offset in self._next.items()]
        return {**self._member, "offsets": offsets}

    def _follow(self, position: dict[str, Any]) -> None:
        self._member = {"member": position["member"], "generation": position["generation"]}
        self._next = {(o["topic"], o["partition"]): o["offset"] for o in position["offsets"]}

    async def _join(self) -> None:
        self._follow(await self._transport.call("POST", self._path + "join", self._joining))

    async def _say(self, what: str, position: dict[str, Any]) -> None:
        """A call after which nothing is left to do when the group has given the partitions to others."""
        try:
            await self._transport.call("POST", self._path + what, position)
        except WasmillError as e:
            if e.name not in ("UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION"):
                raise

    async def _stay(self) -> None:
        """Shows that the member is alive while its records take time."""
        while True:
            await asyncio.sleep(ALIVE_EVERY)
            with contextlib.suppress(WasmillError):  # the consumer's next call tells
                await self._say("commit", {**self._member, "offsets": []})
