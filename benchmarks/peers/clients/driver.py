"""Runs the Python client or kafka-python. ../clients.go describes the protocol."""

import json
import sys
import time
from collections.abc import Callable, Iterable
from typing import NamedTuple

import kafka

import wasmill

CHUNK = 100  # records between two readings of the clock


class Turn(NamedTuple):
    product: str
    operation: str
    server: str
    topic: str
    value: str
    seconds: float


class Meter:
    """Counts records, elapsed time and CPU time from its creation."""

    def __init__(self, seconds: float):
        self.records = 0
        self._began, self._cpu = time.perf_counter(), time.process_time()
        self._end = self._began + seconds

    def running(self) -> bool:
        return time.perf_counter() < self._end

    def report(self) -> str:
        return f"{self.records} {time.perf_counter() - self._began} {time.process_time() - self._cpu}"


def produce(turn: Turn, send: Callable[[bytes], object], flush: Callable[[], None]) -> str:
    value = turn.value.encode()
    send(value)  # connects
    flush()
    meter = Meter(turn.seconds)
    while meter.running():
        for _ in range(CHUNK):
            send(value)
        meter.records += CHUNK
    flush()
    return meter.report()


def consume(turn: Turn, polls: Iterable[Iterable[wasmill.Record]]) -> str:
    """Reads the records of each poll. The first poll connects and is not measured."""
    polls, size = iter(polls), len(turn.value)
    next(polls)
    meter = Meter(turn.seconds)
    for records in polls:
        meter.records += sum(len(record.value or b"") == size for record in records)
        if not meter.running():
            break
    return meter.report()


def run_wasmill(turn: Turn) -> str:
    with wasmill.Client(turn.server) as client:
        if turn.operation == "consume":
            return consume(turn, iter(client.consume(turn.topic).poll, []))
        producer = client.producer(turn.topic)
        return produce(turn, producer.send, producer.flush)


def run_kafka(turn: Turn) -> str:
    if turn.operation == "consume":
        consumer = kafka.KafkaConsumer(bootstrap_servers=turn.server, max_poll_records=10_000, metrics_enabled=False)
        partition = kafka.TopicPartition(turn.topic, 0)
        consumer.assign([partition])
        consumer.seek_to_beginning()
        report = consume(turn, iter(lambda: consumer.poll(10_000).get(partition), None))
        consumer.close()
        return report
    producer = kafka.KafkaProducer(bootstrap_servers=turn.server, batch_size=1_000_000, linger_ms=5, metrics_enabled=False)
    last = None

    def send(value: bytes) -> None:
        nonlocal last
        last = producer.send(turn.topic, value)

    def flush() -> None:
        producer.flush()
        last.get()  # flush does not report failures

    report = produce(turn, send, flush)
    producer.close()
    return report


for line in sys.stdin:
    turn = Turn(**json.loads(line))
    print({"wasmill": run_wasmill, "kafka": run_kafka}[turn.product](turn), flush=True)
