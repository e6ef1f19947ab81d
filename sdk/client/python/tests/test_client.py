"""Behavior that is specific to Python. The scenarios that all clients share are in tests/clients."""

import asyncio
import concurrent.futures
import dataclasses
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


def test_futures_work_before_and_after_the_write(client: wasmill.Client) -> None:
    called: list[object] = []
    with pytest.raises(wasmill.PartlyFailed), client.producer("t", linger=FOREVER) as producer:
        watched, cancelled, unused = (producer.send(n) for n in range(3))
        failed = producer.send(3, partition=9)
        watched.add_done_callback(lambda future: called.append(future.result()))
        assert cancelled.cancel() and not watched.done()
    assert concurrent.futures.wait([watched, unused, failed], timeout=0).not_done == set()
    assert (called, unused.result(0), cancelled.cancelled()) == ([wasmill.Place(0, 0)], wasmill.Place(0, 2), True)
    assert isinstance(failed.exception(0), wasmill.WasmillError)


@pytest.mark.parametrize("limits", [{}, {"batch_bytes": 20_000}, {"buffer_bytes": 20_000}])
def test_each_future_has_the_place_of_its_record(broker: Broker, client: wasmill.Client, limits: dict[str, int]) -> None:
    count = 12_000  # more than a request may have

    async def send() -> list[wasmill.Place | None]:
        async with wasmill.AsyncClient(broker.url) as other, other.producer("t", linger=FOREVER, **limits) as producer:
            futures = [await producer.send(count + n) for n in range(count)]
        return [future.result() for future in futures]

    with client.producer("t", linger=FOREVER, **limits) as producer:
        futures = [producer.send(n) for n in range(count)]
    places = [future.result(0) for future in futures] + asyncio.run(send())
    assert places == [wasmill.Place(0, n) for n in range(2 * count)]
    records = list(client.consume("t", max_bytes=10_000))
    assert [(r.offset, r.json()) for r in records] == [(n, n) for n in range(2 * count)]
    assert records[-1] == dataclasses.replace(records[-1]) and isinstance(records[-1], wasmill.Record)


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


@pytest.mark.parametrize("fork", ["os.fork", "ctypes.PyDLL(None).fork"])
@pytest.mark.parametrize("pending", [0, 1])
def test_child_process_cannot_send(broker: Broker, client: wasmill.Client, fork: str, pending: int) -> None:
    program = f"""
import ctypes, os, wasmill
producer = wasmill.Client({broker.url!r}).producer("t", linger={FOREVER})
for _ in range({pending}):
    producer.send("parent")
if {fork}() == 0:
    try:
        producer.send("child")
    except RuntimeError:
        os._exit(0)
    os._exit(1)
assert os.wait()[1] == 0
producer.send("parent")
"""
    subprocess.run([sys.executable, "-c", program], check=True)
    assert [r.text for r in client.consume("t")] == ["parent"] * (pending + 1)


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
