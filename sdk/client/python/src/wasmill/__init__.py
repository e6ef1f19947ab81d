"""Client of the Wasmill event broker.

`Client` is for threads, `AsyncClient` for asyncio. Both have the same methods.
"""

from ._aio import AsyncClient
from ._consumer import AsyncConsumer
from ._errors import PartlyFailed, RecordRejected, WasmillError
from ._group import AsyncGroup
from ._producer import AsyncProducer
from ._queue import AsyncQueue, Delivery
from ._records import Place, Record, Value
from ._sync import Client, Consumer, Group, Producer, Queue

__all__ = [
    "AsyncClient",
    "AsyncConsumer",
    "AsyncGroup",
    "AsyncProducer",
    "AsyncQueue",
    "Client",
    "Consumer",
    "Delivery",
    "Group",
    "PartlyFailed",
    "Place",
    "Producer",
    "Queue",
    "Record",
    "RecordRejected",
    "Value",
    "WasmillError",
]
