"""Reading topics as a member of a consumer group (docs/consuming.md)."""

import asyncio
import contextlib
import time
import uuid
from collections.abc import AsyncIterator, Iterator, Sequence
from types import TracebackType
from typing import Any

from ._errors import WasmillError, log
from ._records import Record, decode
from ._transport import FIRST_PAUSE, LAST_PAUSE, NO_CONTENT, Transport, segment

ALIVE_EVERY = 10.0  # seconds; a member that is silent for 45 loses its partitions
CHECKPOINT_EVERY = 1.0  # seconds between commits while a fetch is being processed

Offsets = dict[tuple[str, int], int]


def _offsets(position: dict[str, Any]) -> Offsets:
    return {(o["topic"], o["partition"]): o["offset"] for o in position["offsets"]}


def _offset_list(offsets: Offsets) -> list[dict[str, Any]]:
    return [{"topic": t, "partition": p, "offset": offset} for (t, p), offset in offsets.items()]


class GroupFetch:
    """The records of one fetch, and the offsets up to which they have been processed."""

    def __init__(self, response: dict[str, Any]):
        self._response = response
        self.offsets = _offsets(response["position"]) | {
            (p["topic"], p["partition"]): p["records"][0]["offset"] for p in response["partitions"] if p["records"]
        }
        self._remaining = (decode(p["topic"], r) for p in response["partitions"] for r in p["records"])
        self.finished = False

    def until_checkpoint(self) -> Iterator[Record]:
        """Yields records until a commit is due. A record counts as processed when the next one is requested."""
        due = time.monotonic() + CHECKPOINT_EVERY
        for record in self._remaining:
            yield record
            self.offsets[record.topic, record.partition] = record.offset + 1
            if time.monotonic() >= due:
                return
        self.offsets |= _offsets(self._response["position"])
        self.finished = True

    def position(self) -> dict[str, Any]:
        return {**self._response["position"], "offsets": _offset_list(self.offsets)}


class _PartitionErrors:
    """Holds the partition errors of a fetch back until the records of the other partitions have been processed."""

    def __init__(self, retry_for: float):
        self._retry_for = retry_for
        self._since: float | None = None  # the first of consecutive fetches with errors
        self._fatal: WasmillError | None = None
        self._pause = 0.0

    def observe(self, partitions: list[dict[str, Any]]) -> None:
        errors = [
            WasmillError.of({"topic": p["topic"], "partition": p["partition"], **p["error"]})
            for p in partitions
            if "error" in p
        ]
        if not errors:
            self._since, self._pause = None, 0
            return
        if self._since is None:
            self._since = time.monotonic()
            log.warning("cannot read %s/%s: %s", errors[0].fields["topic"], errors[0].fields["partition"], errors[0])
        elapsed = time.monotonic() - self._since
        expired = elapsed > self._retry_for
        self._fatal = next((e for e in errors if expired or not e.retriable or e.name == "CORRUPT_MESSAGE"), None)
        self._pause = 0 if any(p["records"] for p in partitions) else min(FIRST_PAUSE + elapsed, LAST_PAUSE)

    async def raise_or_back_off(self) -> None:
        fatal, self._fatal = self._fatal, None
        if fatal is not None:
            raise fatal
        await asyncio.sleep(self._pause)


class AsyncGroup:
    """A member of a consumer group: it reads the partitions that the group gives it. Made by AsyncClient.group.

    To be used with `async with`. A record is done when the next one is asked for: the one at which a consumer stops
    comes again. What is done is committed every second, before more is fetched, and on close. A partition that cannot
    be read raises WasmillError: at once if the error is permanent, otherwise after `retry_for`.
    """

    def __init__(self, transport: Transport, group: str, topics: Sequence[str], start: str, member: str, wait: float):
        self.name = group
        self._transport = transport
        self._path = f"/v1/groups/{segment(group)}/"
        self._named = bool(member)
        # The id is chosen here, so that a retried join replaces the member whose response was lost.
        self._joining = {"topics": list(topics), "start": start, "member": member or uuid.uuid4().hex}
        self._errors = _PartitionErrors(transport.retry_for)
        self._wait = wait
        self._member: dict[str, Any] = {}  # who this is in which generation; empty before it has joined
        self._next: Offsets = {}  # by partition: the offset after the last record that is done
        self._alive: asyncio.Task[None] | None = None

    async def __aenter__(self) -> AsyncGroup:
        await self._join()
        self._alive = asyncio.create_task(self._stay())
        return self

    async def __aexit__(self, _: type[BaseException] | None, __: BaseException | None, ___: TracebackType | None) -> None:
        if self._alive is not None:
            self._alive.cancel()
        await self.commit()
        if not self._named:
            await self._say("leave", self._position())

    async def __aiter__(self) -> AsyncIterator[Record]:
        fetch = None
        while True:
            fetch = await self._checkpoint(fetch)
            for record in fetch.until_checkpoint():
                yield record

    async def _checkpoint(self, current: GroupFetch | None, *, transactional: bool = False) -> GroupFetch:
        """Commits, and returns the fetch to continue with.

        In a rebalance the rest of the current fetch is discarded, because only a new fetch releases partitions.
        The offsets of a `transactional` fetch are left for its transaction to commit.
        """
        if current is not None and not current.finished:
            if await self._say("commit", self._position()) and (transactional or self._next is current.offsets):
                return current
        elif self._next:
            await self.commit()
        return self._begin(await self.fetch(), transactional)

    def _begin(self, response: dict[str, Any], transactional: bool) -> GroupFetch:
        fetch = GroupFetch(response)
        self._follow(response["position"])
        if not transactional:
            self._next = fetch.offsets
        return fetch

    async def fetch(self) -> dict[str, Any]:
        """The answer to one request for records; there may be none in it."""
        await self._errors.raise_or_back_off()
        while True:
            body = {**self._position(), "wait_ms": round(self._wait * 1000), "text": True}
            try:
                answer: dict[str, Any] = await self._transport.call(
                    "POST", self._path + "fetch", body, wait=self._wait, expect="position"
                )
                self._errors.observe(answer["partitions"])
                return answer
            except WasmillError as e:
                # Only a delayed attempt of its own join can replace a member with a generated id.
                if e.name != "UNKNOWN_MEMBER_ID" and (self._named or e.name != "ILLEGAL_GENERATION"):
                    raise
            await self._join()

    def give(self, answer: dict[str, Any]) -> Iterator[Record]:
        """The records of an answer. The position moves behind each when the next one is asked for."""
        fetch = self._begin(answer, transactional=False)
        while not fetch.finished:
            yield from fetch.until_checkpoint()

    async def take(self) -> tuple[list[Record], dict[str, Any]]:
        """Records and the position behind them, for a transaction to commit. The member goes on from what is committed."""
        answer = await self.fetch()
        self._follow(answer["position"])
        return [decode(p["topic"], r) for p in answer["partitions"] for r in p["records"]], answer["position"]

    async def commit(self) -> None:
        """Has the group remember what is done. Where others have a partition by now, they go on where it was committed."""
        await self._say("commit", self._position())

    def _position(self) -> dict[str, Any]:
        return {**self._member, "offsets": _offset_list(self._next)}

    def _follow(self, position: dict[str, Any]) -> None:
        self._member = {"member": position["member"], "generation": position["generation"]}
        self._next = {}

    async def _join(self) -> None:
        self._follow(await self._transport.call("POST", self._path + "join", self._joining, expect="generation"))

    async def _say(self, what: str, position: dict[str, Any]) -> bool:
        """Commits or leaves. Returns whether the member's assignment is unchanged."""
        try:
            response = await self._transport.request("POST", self._path + what, position, expect=NO_CONTENT)
        except WasmillError as e:
            if e.name not in ("UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION"):
                raise
            return False
        return response.headers.get("Wasmill-Rebalance") != "true"

    async def _stay(self) -> None:
        """Shows that the member is alive while its records take time."""
        while True:
            await asyncio.sleep(ALIVE_EVERY)
            with contextlib.suppress(WasmillError):  # the consumer's next call tells
                await self._say("commit", {**self._member, "offsets": []})
