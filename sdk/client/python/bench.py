"""bench.py SERVER TOPIC RECORDS writes and reads records of 1,000 bytes, and prints the seconds that each takes."""

import asyncio
import sys
import time

import wasmill


async def main(server: str, topic: str, records: int) -> None:
    async with wasmill.AsyncClient(server) as client:
        began = time.perf_counter()
        async with client.producer(topic) as producer:
            for _ in range(records):
                await producer.send("x" * 1000)
        written = time.perf_counter()
        async for _record in client.consume(topic):
            records -= 1
        assert records == 0
        print(written - began, time.perf_counter() - written)


asyncio.run(main(sys.argv[1], sys.argv[2], int(sys.argv[3])))
