"""The protocol between the conformance suite and its drivers, which tests/clients/driver_test.go defines."""

from __future__ import annotations

import base64
import json
import sys
from collections.abc import Callable
from datetime import datetime, timezone
from typing import Any

import wasmill

Json = dict[str, Any]
BACKLOG = ("total", "available", "leased", "delayed", "dead")


class Crash(Exception):
    """A failure of the application."""


def client_options(job: Json) -> Json:
    return {"server": job["server"], "timeout": job["timeout_ms"] / 1000, "retry_for": 0 if job["no_retry"] else 60}


def _datum(datum: Json) -> Any:
    return bytes.fromhex(datum["hex"]) if "hex" in datum else datum["value"]


def send_arguments(record: Json) -> Json:
    ms = record.get("timestamp")
    return {
        "value": _datum(record["value"]),
        "key": _datum(record["key"]),
        "headers": {name: _datum(value) for name, value in record.get("headers", {}).items()},
        "timestamp": ms and datetime.fromtimestamp(ms / 1000, timezone.utc),
        "partition": record.get("partition"),
    }


def delivery(job: Json) -> wasmill.Delivery:
    return wasmill.Delivery("", 0, 0, None, None, None, deliveries=1, receipt=job["receipt"])


def ask(record: wasmill.Record | None) -> str:
    """Passes a record to the scenario's handler and returns its action."""
    event: Json = {}
    if record is not None:
        names = ("topic", "partition", "offset", "key", "value", "deliveries", "receipt")
        event = {name: getattr(record, name, None) for name in names}
        event["timestamp"] = record.timestamp and round(record.timestamp.timestamp() * 1000)
        event["headers"] = [(name.encode(errors="surrogateescape"), value) for name, value in record.headers]
    print(json.dumps({"record": event}, default=lambda raw: base64.b64encode(raw).decode()), flush=True)
    action: str = json.loads(sys.stdin.readline())
    if action == "throw":
        raise Crash
    return action


def describe(outcome: object) -> str:
    match outcome:
        case None:
            return "dropped"
        case wasmill.Place(partition, offset):
            return f"{partition}:{offset}"
        case wasmill.WasmillError():
            return outcome.name
        case wasmill.RecordRejected():
            return "INVALID_RECORD"
        case wasmill.PartlyFailed():
            return describe(outcome.first)
        case wasmill.TransactionAborted():
            return "aborted " + describe(outcome.cause)
        case Crash():
            return "CRASH"
    return repr(outcome)


def serve(run: Callable[[Json, Json], None]) -> None:
    """Calls run with each job and the result that it fills in."""
    while line := sys.stdin.readline():
        result: Json = {"outcomes": []}
        try:
            run(json.loads(line), result)
        except Exception as e:
            result |= {"error": describe(e), "status": getattr(e, "status", 0), "failed": getattr(e, "failed", 0)}
            result["outcomes"] += getattr(e, "fields", {}).get("receipts", [])
        print(json.dumps({"result": result}), flush=True)
