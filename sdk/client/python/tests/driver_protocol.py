"""The protocol between the conformance suite and its drivers, which tests/clients/driver_test.go defines."""

import base64
import json
import sys
from collections.abc import Callable, Generator
from datetime import UTC, datetime
from typing import Any

import wasmill

Json = dict[str, Any]
BACKLOG = ("total", "available", "leased", "delayed", "dead")


class Crash(Exception):
    """A failure of the application."""


def client_options(job: Json, result: Json) -> Json:
    def next_token() -> object:
        result["token_calls"] = result.get("token_calls", 0) + 1
        return job["tokens"][result["token_calls"] - 1]

    options = {
        name: job.get(name) for name in ("server", "token", "username", "password", "ca_file", "cert_file", "key_file")
    }
    if "tokens" in job:
        options["token"] = next_token
    return options | {"timeout": job["timeout_ms"] / 1000, "retry_for": 0 if job["no_retry"] else 60}


def security_calls(security: wasmill.Security | wasmill.AsyncSecurity, outcomes: list[str]) -> Generator[Any, Any]:
    """The op "security". It yields the result of each call, which the asynchronous driver awaits and sends back."""
    acl = {"principal": "User:u", "operation": "read", "resource_type": "topic", "name": "t"}
    yield security.set_user("u", "correct horse battery")
    token = yield security.create_token("User:u", expires_in=3600)
    yield security.create_acls(acl)
    yield security.set_quota("User:u", requests_per_second=7)
    yield security.set_secret("s", "a secret value")
    outcomes += [u["name"] for u in (yield security.users())]
    outcomes += [t["principal"] for t in (yield security.tokens()) if "expires_at" in t]
    outcomes += [a["operation"] for a in (yield security.acls("User:u"))]
    outcomes += [str(q["requests_per_second"]) for q in (yield security.quotas())]
    outcomes += [s["name"] for s in (yield security.secrets())]
    outcomes += [r["name"] for r in (yield security.roles()) if r["name"] == "consumer"]
    outcomes.append(str((yield security.check("read", "topic", "t", principal="User:u"))["allowed"]).lower())
    yield security.delete_secret("s")
    yield security.delete_quota("User:u")
    yield security.delete_acls(acl)
    yield security.revoke_token(token["id"])
    yield security.delete_user("u")


def printed(value: object, depth: int = 6) -> str:
    """The repr of an object, of its causes and of the attributes that are the client's own."""
    if depth == 0 or not (isinstance(value, BaseException) or type(value).__module__.startswith("wasmill")):
        return repr(value)
    if type(value).__name__ == "Authorization":  # the one holder of the header
        return repr(value)
    parts = [*getattr(value, "__dict__", {}).values(), getattr(value, "__cause__", None)]
    return " ".join([repr(value), *(printed(part, depth - 1) for part in parts)])


def _datum(datum: Json) -> Any:
    return bytes.fromhex(datum["hex"]) if "hex" in datum else datum["value"]


def send_arguments(record: Json) -> Json:
    ms = record.get("timestamp")
    return {
        "value": _datum(record["value"]),
        "key": _datum(record["key"]),
        "headers": {name: _datum(value) for name, value in record.get("headers", {}).items()},
        "timestamp": ms and datetime.fromtimestamp(ms / 1000, UTC),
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
        case ValueError():
            return str(outcome)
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
            result["printed"] = printed(e) + printed(result.get("client"))
            result["outcomes"] += getattr(e, "fields", {}).get("receipts", [])
        result.pop("client", None)
        print(json.dumps({"result": result}), flush=True)
