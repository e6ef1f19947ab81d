"""Searches and rows by key, against a real broker."""

import json
from urllib.request import Request, urlopen

import pytest
from conftest import Broker

import wasmill


@pytest.mark.parametrize("partitions", [2, 101])  # the larger position is sent in a request body
def test_the_broker_applies_a_condition(broker: Broker, partitions: int) -> None:
    with wasmill.Client(broker.url) as client:
        client.create_topic("orders", partitions=partitions)
        for n in range(30):
            client.produce("orders", [{"n": n}])
        client.produce("orders", ["no JSON"])
        found = client.consume("orders", where="value.n >= 28", max_bytes=1)
        assert sorted(r.json()["n"] for r in found) == [28, 29]
        assert (found.searched, found.unevaluated) == (31, 1)
        assert list(client.consume("orders", start=found.position)) == []
        assert [r.json() for r in client.consume("orders", where="value.n == 29", max_bytes=1).poll()] == [{"n": 29}]
        for invalid in ("value.n >=", ""):
            with pytest.raises(wasmill.WasmillError, match="INVALID_REQUEST"):
                client.consume("orders", where=invalid).poll()


def test_a_row_is_read_by_key(broker: Broker) -> None:
    keys: list[str | bytes] = ["a/../b", "1+1 & 100%41", "", b"\x00\xff%2f"]
    with wasmill.Client(broker.url) as client:
        client.create_topic("users", partitions=2, config={"cleanup.policy": "compact"})
        with client.producer("users") as producer:
            for n, key in enumerate(keys):
                producer.send({"n": n}, key=key)
            producer.send("here", key="gone")
            producer.send(None, key="gone")
        for n, key in enumerate(keys):
            row = client.row("users", key)
            assert row is not None
            assert row.json() == {"n": n}
        assert client.row("users", "gone") is None
        with pytest.raises(wasmill.WasmillError, match="UNKNOWN_TOPIC_OR_PARTITION"):
            client.row("nothing", "a")


def test_a_search_reports_an_open_transaction(broker: Broker) -> None:
    def post(path: str, body: object) -> dict[str, str]:
        request = Request(broker.url + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        with urlopen(request) as response:
            return dict(json.load(response))

    with wasmill.Client(broker.url) as client:
        client.create_topic("orders")
        transaction = post("/v1/transactions/import/init", {})["transaction"]
        post(f"/v1/topics/orders/records?transaction={transaction}", {"records": [{"value": {"n": 1}}]})
        client.produce("orders", [{"n": 2}])
        found = client.consume("orders", where="value.n == 2")
        assert (list(found), found.open_transaction) == ([], True)
