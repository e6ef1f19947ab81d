"""What can go wrong, by the broker's own table of codes (docs/errors.md)."""

import logging
from typing import Any

log = logging.getLogger("wasmill")


class WasmillError(Exception):
    """What the broker answered in place of a result, or that it did not answer.

    `name` and `code` are those of the table; a broker that cannot be reached is "UNREACHABLE". `fields` holds what else the
    answer has, such as both bounds of OFFSET_OUT_OF_RANGE.
    """

    def __init__(self, name: str, detail: str, *, code: int = -1, status: int = 0, retriable: bool = False, **fields: Any):
        super().__init__(f"{name}: {detail}")
        self.name = name
        self.detail = detail
        self.code = code
        self.status = status
        self.retriable = retriable
        self.fields = fields

    @property
    def _refused_early(self) -> bool:
        """Whether the broker refused the request temporarily, before it executed any of it."""
        return self.name in ("THROTTLING_QUOTA_EXCEEDED", "AUTHENTICATION_UNAVAILABLE")

    @classmethod
    def of(cls, problem: dict[str, Any]) -> WasmillError:
        """The error that an answer describes."""
        rest = {
            k: v for k, v in problem.items() if k not in ("name", "detail", "code", "status", "retriable", "type", "title")
        }
        return cls(
            str(problem.get("name", "UNKNOWN")),
            str(problem.get("detail") or problem.get("title") or "the broker gives no reason"),
            code=int(problem.get("code", -1)),
            status=int(problem.get("status", 0)),
            retriable=bool(problem.get("retriable", False)),
            **{k: v for k, v in rest.items() if k.isidentifier()},
        )


class RecordRejected(Exception):
    """A transform in the topic's write pipeline refuses this record. `code` is the module's own number."""

    def __init__(self, message: str, code: int, module: str):
        super().__init__(f"{module}: {message}" if module else message)
        self.message = message
        self.code = code
        self.module = module


class PartlyFailed(Exception):
    """Some of the records that were sent since the last flush are not written. `first` is why the first of them is not."""

    def __init__(self, failed: int, first: BaseException):
        super().__init__(f"{failed} records are not written; the first one: {first}")
        self.failed = failed
        self.first = first


class TransactionAborted(Exception):
    """Nothing of a transaction takes effect, because of `cause`. If `retriable`, doing its work again may succeed."""

    def __init__(self, cause: WasmillError | RecordRejected):
        super().__init__(f"the transaction is aborted: {cause}")
        self.cause = cause
        self.retriable = isinstance(cause, WasmillError) and (
            cause.retriable or cause.name in ("TRANSACTION_ABORTABLE", "INVALID_PRODUCER_EPOCH")
        )
