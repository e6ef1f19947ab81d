"""Consecutive records of a producer, and the futures of their outcomes."""

import asyncio
import threading
from concurrent.futures import Future, InvalidStateError
from typing import Any

from ._produce import Outcomes, RawOutcome, place
from ._records import Place

MAX_RECORDS = 10_000  # of a request

Written = asyncio.Future[Place | None] | Future[Place | None]


class Chunk:
    """Encoded records that go into the same request."""

    def __init__(self) -> None:
        self.lines: list[bytes] = []
        self.size = 0  # of the lines
        self.futures: dict[int, Written] = {}  # by the index of the line
        self.outcomes: Outcomes | None = None  # of the request
        self.first = 0  # the index of the first line in the request
        self.mutex = threading.RLock()  # orders the completion and the first use of a LazyFuture

    def complete(self, outcomes: Outcomes, first: int) -> None:
        """Resolves the futures, and releases the records."""
        with self.mutex:
            futures, self.futures, self.lines, self.outcomes, self.first = self.futures, {}, [], outcomes, first
        for index, future in futures.items():
            _resolve(future, outcomes.all[first + index])


def _resolve(future: Written, outcome: RawOutcome) -> None:
    try:
        if isinstance(outcome, Exception):
            future.set_exception(outcome)
            future.exception()  # no warning for those who look at flush alone
        else:
            future.set_result(None if outcome is None else place(outcome))
    except InvalidStateError, asyncio.InvalidStateError:  # the caller cancelled the future
        pass


class LazyFuture(Future[Place | None]):
    """A Future that is initialized at its first use. Most are never used, and one costs more than its record."""

    def __init__(self, chunk: Chunk, index: int):
        self._chunk = chunk
        self._index = index

    def __getattr__(self, name: str) -> Any:
        """Supplies the attributes of Future."""
        chunk = object.__getattribute__(self, "_chunk")
        with chunk.mutex:
            if (index := vars(self).pop("_index", None)) is not None:
                model: Future[Place | None] = Future()
                if chunk.outcomes is None:
                    chunk.futures[index] = self
                else:
                    _resolve(model, chunk.outcomes.all[chunk.first + index])
                vars(self).update(vars(model))
        return object.__getattribute__(self, name)
