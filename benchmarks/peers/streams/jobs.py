"""The jobs that run a user's own code, as a program beside Kafka.

Usage: jobs.py total|total-avro|requests BROKERS STATE_DIR INPUT OUTPUT [SCHEMA]
"""

import functools
import io
import json
import sys

import fastavro
from confluent_kafka import Consumer, KafkaException, Producer

AVRO_PREFIX = 5  # the zero byte and the schema id
BROWSERS = [("Edg/", "edge"), ("Firefox/", "firefox"), ("Chrome/", "chrome"), ("Safari/", "safari")]

encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def add_total(order: dict) -> dict:
    order["customer"]["email"] = "***"
    total = round(sum(item["price"] * item["quantity"] for item in order["items"]) * 100) / 100
    order["total"] = int(total) if total.is_integer() else total  # the shortest form, as the other side writes it
    return order


def total(value: bytes) -> str:
    return encode(add_total(json.loads(value)))


def total_avro(schema: dict, value: bytes) -> bytes:
    """Uses fastavro as confluent-kafka's serializers do, but asks no schema registry."""
    order = fastavro.schemaless_reader(io.BytesIO(value[AVRO_PREFIX:]), schema)
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, add_total(order))
    return value[:AVRO_PREFIX] + out.getvalue()


def browser_of(agent: str) -> str:
    for token, name in BROWSERS:
        if token in agent:
            return name
    return "other"


def requests(value: bytes) -> str | None:
    request = json.loads(value)
    if request["url"].startswith("/health"):
        return None
    request["url"] = request["url"].partition("?")[0]
    request["client_ip"] = request["client_ip"].rpartition(".")[0] + ".0"
    if user := request.get("user"):
        request["user"] = user.lower()
    request["message"] = request["message"].partition("\n")[0]
    request["browser"] = browser_of(request["user_agent"])
    return encode(request)


def main(job: str, brokers: str, _state: str, source: str, output: str, schema: str = "") -> None:
    if job == "total-avro":
        transform = functools.partial(total_avro, fastavro.parse_schema(json.loads(schema)))
    else:
        transform = {"total": total, "requests": requests}[job]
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
            if (result := transform(message.value())) is not None:
                producer.produce(output, result, message.key(), message.partition())
        producer.poll(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
