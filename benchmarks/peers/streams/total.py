"""The job total as a program beside Kafka.

Usage: total.py BROKERS INPUT OUTPUT
"""

import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer

encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def transform(value: bytes) -> str:
    order = json.loads(value)
    order["customer"]["email"] = "***"
    total = round(sum(item["price"] * item["quantity"] for item in order["items"]) * 100) / 100
    order["total"] = int(total) if total.is_integer() else total  # the shortest form, as the other side writes it
    return encode(order)


def main(brokers: str, source: str, output: str) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": brokers,
            "group.id": f"{source}-app",
            "auto.offset.reset": "earliest",
            "fetch.queue.backoff.ms": 10,  # the default of a second leaves the program idle
        }
    )
    producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True, "queue.buffering.max.messages": 0})
    consumer.subscribe([source])
    while True:
        for message in consumer.consume(1000, 0.005):
            if message.error():
                raise KafkaException(message.error())
            producer.produce(output, transform(message.value()), message.key(), message.partition())
        producer.poll(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
