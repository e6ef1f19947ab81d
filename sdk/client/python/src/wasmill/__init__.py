"""Client of the Wasmill event broker.

`Client` is for threads, `AsyncClient` for asyncio. Both have the same methods.
"""

from ._aio import AsyncClient
from ._connectors import AsyncConnectors, AsyncLinks, AsyncSinks
from ._consumer import AsyncConsumer
from ._errors import PartlyFailed, RecordRejected, TransactionAborted, WasmillError
from ._group import AsyncGroup
from ._producer import AsyncProducer
from ._queue import AsyncQueue, Delivery
from ._records import Place, Record, Value
from ._security import AsyncSecurity
from ._sync import (
    Client,
    Connectors,
    Consumer,
    Group,
    Links,
    Producer,
    Queue,
    Security,
    Sinks,
    TransactionalProducer,
    Transforms,
)
from ._transaction import AsyncTransactionalProducer, Transaction
from ._transforms import AsyncTransforms

__all__ = [
    "AsyncClient",
    "AsyncConnectors",
    "AsyncConsumer",
    "AsyncGroup",
    "AsyncLinks",
    "AsyncProducer",
    "AsyncQueue",
    "AsyncSecurity",
    "AsyncSinks",
    "AsyncTransactionalProducer",
    "AsyncTransforms",
    "Client",
    "Connectors",
    "Consumer",
    "Delivery",
    "Group",
    "Links",
    "PartlyFailed",
    "Place",
    "Producer",
    "Queue",
    "Record",
    "RecordRejected",
    "Security",
    "Sinks",
    "Transaction",
    "TransactionAborted",
    "TransactionalProducer",
    "Transforms",
    "Value",
    "WasmillError",
]
