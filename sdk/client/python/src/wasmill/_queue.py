"""Work queues (docs/consuming.md)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass, fields
from typing import Any

from ._records import Record, decode
from ._transport import NO_CONTENT, Transport, segment

_RECORD_FIELDS = [f.name for f in fields(Record)]
_RECEIVE_GRACE = 0.25  # seconds that a cancelled receive waits for a response, which may already carry leased records
_RELEASE_TIMEOUT = 5  # seconds that it then spends on releasing them


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery(Record):
    """A record that is leased to its receiver. `deliveries` is 1 the first time."""

    deliveries: int
    receipt: str


def _delivery(topic: str, got: dict[str, Any]) -> Delivery:
    record = decode(topic, got)
    return Delivery(*(getattr(record, f) for f in _RECORD_FIELDS), deliveries=got["deliveries"], receipt=got["receipt"])


def _ms(seconds: float) -> int:
    return round(seconds * 1000)


class AsyncQueue:
    """A work queue: each record is leased to one consumer, and delivered again unless that one acknowledges it.

    Iterating receives one record after another. Durations are in seconds. `ack`, `nack`, `reject` and `extend` raise
    INVALID_RECORD_STATE when records are no longer this consumer's; `fields["receipts"]` lists them, the others are settled.
    """

    def __init__(self, transport: Transport, name: str):
        self._transport = transport
        self._path = f"/v1/queues/{segment(name)}"

    async def set(
        self,
        topic: str,
        *,
        start: str = "earliest",
        lease: float = 30,
        max_deliveries: int = 0,
        dead_letter_topic: str = "",
        max_pending: int = 10_000,
        due_header: str = "",
    ) -> None:
        """Makes the queue over a topic or view, or replaces its settings.

        `max_deliveries` of 0 is 5 with a dead-letter topic, and no limit without one. `due_header` names the record header
        that holds a job's due time, in RFC 3339 form or Unix milliseconds.
        """
        spec = {
            "topic": topic,
            "start": start,
            "lease_ms": _ms(lease),
            "max_deliveries": max_deliveries,
            "dead_letter_topic": dead_letter_topic,
            "max_pending": max_pending,
        }
        if due_header:  # older brokers refuse the field
            spec["due_header"] = due_header
        await self._transport.call("PUT", self._path, spec, expect="queue")

    async def describe(self) -> dict[str, Any]:
        """The settings and the backlog."""
        info: dict[str, Any] = await self._transport.call("GET", self._path, expect="queue")
        return info

    async def delete(self) -> None:
        """Deletes the queue. Its topic keeps the records."""
        await self._transport.call("DELETE", self._path, expect=NO_CONTENT)

    async def receive(self, max_records: int = 1, *, wait: float = 10, lease: float = 0) -> list[Delivery]:
        """Leases records; none if none has come within `wait`. A `lease` of 0 is the queue's.

        If the call is cancelled, records that are already on their way are released.
        """
        request = asyncio.ensure_future(self._receive(max_records, wait, lease))
        try:
            return await asyncio.shield(request)
        except asyncio.CancelledError:
            with contextlib.suppress(Exception):  # the caller must see the cancellation; the leases expire
                if records := await asyncio.wait_for(request, _RECEIVE_GRACE):
                    await asyncio.wait_for(self.release(*records), _RELEASE_TIMEOUT)
            raise

    async def _receive(self, max_records: int, wait: float, lease: float) -> list[Delivery]:
        body = {"max_records": max_records, "wait_ms": _ms(wait), "lease_ms": _ms(lease), "text": True}
        answer = await self._transport.call("POST", self._path + "/receive", body, wait=wait, expect="records")
        return [_delivery(answer["topic"], got) for got in answer["records"]]

    async def __aiter__(self) -> AsyncIterator[Delivery]:
        while True:
            for delivery in await self.receive():
                yield delivery

    async def ack(self, *records: Delivery) -> None:
        """Finishes records: they are never delivered again."""
        await self._settle("ack", records)

    async def nack(self, *records: Delivery, delay: float = 0) -> None:
        """Gives records back, to be delivered again after `delay`. After their last delivery they are dead instead."""
        await self._settle("nack", records, delay_ms=_ms(delay))

    async def release(self, *records: Delivery) -> None:
        """Returns records that were not processed. They are available at once, and the delivery does not count."""
        await self._settle("release", records)

    async def reject(self, *records: Delivery) -> None:
        """Sends records to the dead-letter topic at once, or discards them if there is none."""
        await self._settle("reject", records)

    async def extend(self, *records: Delivery, lease: float = 0) -> None:
        """Has the leases last for so long from now; 0 is the queue's setting."""
        await self._settle("extend", records, lease_ms=_ms(lease))

    async def _settle(self, action: str, records: Iterable[Delivery], **more: int) -> None:
        body = {"receipts": [r.receipt for r in records], **more}
        await self._transport.call("POST", f"{self._path}/{action}", body, expect=NO_CONTENT)
