"""Drives aiokafka. clients_test.go describes the commands."""

import asyncio
import logging
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


async def produce(servers: str, topic: str, transactional_id: str) -> None:
    config = {"enable_idempotence": True, "compression_type": "gzip", "request_timeout_ms": 120_000}
    if transactional_id:
        config |= {"transactional_id": transactional_id, "transaction_timeout_ms": 600_000}
    async with AIOKafkaProducer(bootstrap_servers=servers.split(","), **config) as producer:
        pending = []
        while line := (await asyncio.to_thread(sys.stdin.readline)).strip():
            if " " in line:
                key, value = line.encode().split(b" ", 1)
                pending.append(await producer.send(topic, key=key, value=value))
                continue
            if line == "flush":
                while pending:
                    await pending.pop()
            else:
                await getattr(producer, f"{line}_transaction")()
            print(line)


async def consume(servers: str, group: str, _protocol: str, *topics: str) -> None:
    config = {"group_id": group, "auto_offset_reset": "earliest", "isolation_level": "read_committed"}
    async with AIOKafkaConsumer(*topics, bootstrap_servers=servers.split(","), **config) as consumer:
        running = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
        while not running.done():
            for records in (await consumer.getmany(timeout_ms=200)).values():
                for record in records:
                    print(record.topic, record.partition, record.offset, record.value.decode())
        await consumer.commit()


async def load(servers: str, topic: str) -> None:
    partition = TopicPartition(topic, 0)
    async with AIOKafkaConsumer(bootstrap_servers=servers, client_id="driver", auto_offset_reset="earliest") as consumer:
        consumer.assign([partition])
        end = (await consumer.end_offsets([partition]))[partition]
        while await consumer.position(partition) < end:
            for record in (await consumer.getmany(timeout_ms=200)).get(partition, []):
                print(record.value.decode())


logging.basicConfig(level=logging.WARNING)
asyncio.run({"produce": produce, "consume": consume, "load": load}[sys.argv[1]](*sys.argv[2:]))
