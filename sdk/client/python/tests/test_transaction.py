"""Transactions take effect whole or not at all, and what a member makes of its records does so once."""

from __future__ import annotations

import pytest
from conftest import Broker

import wasmill


def test_all_or_nothing(broker: Broker) -> None:
    with wasmill.Client(broker.url) as client:
        client.create_topic("t")
        producer = client.transactional_producer("p")
        with pytest.raises(wasmill.TransactionAborted, match="UNKNOWN_TOPIC"), producer.transaction() as tx:
            tx.send("t", 1)
            tx.send("none", 1)
        with producer.transaction() as tx:
            tx.send("t", 2)
        client.transactional_producer("p")
        with pytest.raises(wasmill.WasmillError, match="PRODUCER_FENCED"), producer.transaction() as tx:
            tx.send("t", 3)
        assert [r.json() for r in client.consume("t")] == [2]


def test_exactly_once(broker: Broker) -> None:
    """The first commit is refused after its records are written, as the group was reset."""
    with wasmill.Client(broker.url) as client:
        client.create_topic("in")
        client.create_topic("out")
        client.produce("in", [1, 2])
        seen: list[int] = []

        def double(tx: wasmill.Transaction, record: wasmill.Record) -> None:
            seen.append(record.json())
            tx.send("out", 2 * record.json())
            if len(seen) == 1:
                broker.cli("group", "reset", "g", "--topic", "in", "--to", "earliest")
            elif len(seen) == 4:
                client.produce("in", [3])
            elif len(seen) > 4:
                raise InterruptedError

        for _ in range(2):
            with pytest.raises(InterruptedError), client.group("g", ["in"]) as group:
                client.transactional_producer("p").process(group, double)
        assert seen == [1, 2, 1, 2, 3, 3]
        assert [r.json() for r in client.consume("out")] == [2, 4]
