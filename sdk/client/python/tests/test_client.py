"""Behavior that is specific to Python. The scenarios that all clients share are in tests/clients."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections.abc import Iterator

import pytest
from conftest import Broker

import wasmill

FOREVER = 3600


@pytest.fixture
def client(broker: Broker) -> Iterator[wasmill.Client]:
    with wasmill.Client(broker.url) as client:
        client.create_topic("t")
        yield client


def test_poll_and_accessors(client: wasmill.Client) -> None:
    client.create_topic("t", exist_ok=True)
    client.produce("t", [{"a": 2**70}])
    consumer = client.consume("t", start="latest")
    assert consumer.poll() == []
    consumer.seek("earliest")
    assert [(r.json(), r.text) for r in consumer.poll()] == [({"a": 2**70}, '{"a":1180591620717411303424}')]


def test_topic_options(client: wasmill.Client) -> None:
    client.create_topic("wide", partitions=3, config={"flush": "relaxed"})
    topic = client.topic("wide")
    assert (topic["partitions"], topic["config"]) == (3, {"flush": "relaxed"})


def test_short_lived_producers_spread_keyless_records(client: wasmill.Client) -> None:
    client.create_topic("wide", partitions=6)
    for _ in range(20):
        with client.producer("wide") as producer:
            producer.send(1)
    assert sum(p["high_watermark"] > 0 for p in client.topic("wide")["partition_state"]) >= 3


def test_exceptions(client: wasmill.Client) -> None:
    with pytest.raises(wasmill.PartlyFailed, match="1 records are not written") as partly, client.producer("none") as p:
        p.send(1)
    assert isinstance(partly.value.first, wasmill.WasmillError)
    assert partly.value.first.code == 3
    for value in float("nan"), [float("inf")], "\ud800":
        with pytest.raises(ValueError):
            p.send(value)
    with pytest.raises(ValueError, match="invalid server address"):
        wasmill.Client("ftp://localhost")


def test_exception_in_the_block_flushes(client: wasmill.Client) -> None:
    with pytest.raises(KeyError), client.producer("t", linger=FOREVER) as producer:
        written = producer.send(1)
        raise KeyError
    assert written.result(0) == wasmill.Place(0, 0)


def test_close_flushes(client: wasmill.Client) -> None:
    producer = client.producer("t", linger=FOREVER)
    written = producer.send(1)
    client.producer("none", linger=FOREVER).send(1)
    with pytest.raises(wasmill.PartlyFailed):
        client.close()
    assert written.result(0) == wasmill.Place(0, 0)
    with pytest.raises(RuntimeError, match="closed"):
        producer.send(2)


def test_interpreter_exit_flushes(broker: Broker, client: wasmill.Client) -> None:
    program = f"import wasmill; wasmill.Client({broker.url!r}).producer('t', linger={FOREVER}).send(1)"
    subprocess.run([sys.executable, "-c", program], check=True)
    assert [r.json() for r in client.consume("t")] == [1]


def test_cancellation_fails_pending_records(broker: Broker) -> None:
    async def run() -> None:
        async with wasmill.AsyncClient(broker.url) as client:
            with pytest.raises(asyncio.CancelledError):
                async with client.producer("t") as producer:
                    written = await producer.send(1)
                    raise asyncio.CancelledError
            with pytest.raises(wasmill.WasmillError, match="PRODUCER_STOPPED"):
                written.result()

    asyncio.run(run())


def test_concurrent_flushes_all_raise(broker: Broker) -> None:
    async def run() -> None:
        async with wasmill.AsyncClient(broker.url) as client:
            producer = client.producer("none")
            (await producer.send(1)).cancel()
            errors = await asyncio.gather(producer.flush(), producer.flush(), return_exceptions=True)
            assert [type(e) for e in errors] == [wasmill.PartlyFailed] * 2
            await producer.flush()

    asyncio.run(run())


def test_linger_leaks_no_tasks(broker: Broker, client: wasmill.Client) -> None:
    async def run() -> None:
        async with wasmill.AsyncClient(broker.url) as client, client.producer("t") as producer:
            for n in range(30):
                await (await producer.send(n))
            assert len(asyncio.all_tasks()) < 5

    asyncio.run(run())
