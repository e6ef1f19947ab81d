"""Runs the Python client or a Kafka client. ../clients.go describes the protocol.

Usage: driver.py confluent-kafka|kafka-python
"""

import functools
import json
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

import wasmill

CHUNK = 100  # records between two readings of the clock
POLL_RECORDS = 10_000
QUEUE_RECORDS = 20_000  # a longer queue makes confluent-kafka pay for page faults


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


def produce(
    turn: Turn, send: Callable[[bytes], object], flush: Callable[[], None], poll: Callable[[], object] | None = None
) -> str:
    value = turn.value.encode()
    send(value)  # connects
    flush()
    meter = Meter(turn.seconds)
    while meter.running():
        for _ in range(CHUNK):
            send(value)
        meter.records += CHUNK
        if poll:
            poll()
    flush()
    return meter.report()


def count_records(records: Iterable, size: int) -> int:
    return sum(len(record.value or b"") == size for record in records)


def count_messages(messages: Iterable, size: int) -> int:
    return sum(len(message.value() or b"") == size for message in messages)


def consume(turn: Turn, polls: Iterable[Iterable], count: Callable[[Iterable, int], int] = count_records) -> str:
    """Reads the records of each poll. The first poll connects and is not measured."""
    polls, size = iter(polls), len(turn.value)
    next(polls)
    meter = Meter(turn.seconds)
    for records in polls:
        meter.records += count(records, size)
        if not meter.running():
            break
    return meter.report()


def run_wasmill(turn: Turn) -> str:
    with wasmill.Client(turn.server) as client:
        if turn.operation == "consume":
            return consume(turn, iter(client.consume(turn.topic).poll, []))
        producer = client.producer(turn.topic)
        return produce(turn, producer.send, producer.flush)


def run_confluent_kafka(turn: Turn) -> str:
    import confluent_kafka

    if turn.operation == "consume":
        # The default backoff of a second leaves the consumer idle.
        consumer = confluent_kafka.Consumer(
            {
                "bootstrap.servers": turn.server,
                "group.id": "unused",
                "enable.auto.commit": False,
                "fetch.queue.backoff.ms": 10,
            }
        )
        partition = confluent_kafka.TopicPartition(turn.topic, 0, confluent_kafka.OFFSET_BEGINNING)
        _, end = consumer.get_watermark_offsets(partition)
        consumer.assign([partition])

        def polls() -> Iterator[list]:
            yield consumer.consume(1)  # a larger first poll would prefetch records outside the measurement
            for offset in range(1, end, POLL_RECORDS):
                yield consumer.consume(min(POLL_RECORDS, end - offset))

        report = consume(turn, polls(), count_messages)
        consumer.close()
        return report

    def fail(error: confluent_kafka.KafkaError, _message: confluent_kafka.Message) -> None:
        raise confluent_kafka.KafkaException(error)

    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": turn.server,
            "enable.idempotence": True,
            "on_delivery": fail,
            "delivery.report.only.error": True,
        }
    )

    def poll() -> None:
        producer.poll(0)
        while len(producer) > QUEUE_RECORDS:
            producer.poll(0.001)

    return produce(turn, functools.partial(producer.produce, turn.topic), producer.flush, poll)


def run_kafka_python(turn: Turn) -> str:
    import kafka

    if turn.operation == "consume":
        consumer = kafka.KafkaConsumer(bootstrap_servers=turn.server, max_poll_records=POLL_RECORDS, metrics_enabled=False)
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


run_kafka = {"confluent-kafka": run_confluent_kafka, "kafka-python": run_kafka_python}[sys.argv[1]]
for line in sys.stdin:
    turn = Turn(**json.loads(line))
    print({"wasmill": run_wasmill, "kafka": run_kafka}[turn.product](turn), flush=True)
