"""Work queues against a real broker."""

import asyncio

import pytest
from conftest import Broker

import wasmill


def test_tasks_share_a_partition(broker: Broker) -> None:
    async def run() -> list[int]:
        async with wasmill.AsyncClient(broker.url) as client:
            await client.create_topic("jobs")
            await client.produce("jobs", range(20))
            queue = client.queue("q")
            await queue.set("jobs", lease=600)
            return [job.json() for job in await asyncio.gather(*(anext(aiter(queue)) for _ in range(20)))]

    assert sorted(asyncio.run(run())) == list(range(20))


def test_released_and_cancelled_deliveries_do_not_count(broker: Broker, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("wasmill._queue._RECEIVE_GRACE", 60)

    async def run() -> list[int]:
        async with wasmill.AsyncClient(broker.url) as client:
            await client.create_topic("jobs")
            await client.produce("jobs", range(3))
            queue = client.queue("q")
            await queue.set("jobs", lease=600, max_deliveries=1)
            await queue.release(*await queue.receive(3))
            receiving = asyncio.create_task(queue.receive(3))
            asyncio.get_running_loop().call_soon(receiving.cancel)
            with pytest.raises(asyncio.CancelledError):
                await receiving
            return [job.deliveries for job in await queue.receive(3)]

    assert asyncio.run(run()) == [1, 1, 1]
