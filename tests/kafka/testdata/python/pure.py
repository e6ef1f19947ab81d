"""Drives kafka-python 2.0 and 3.0. clients_test.go describes the commands."""

import builtins
import json
import logging
import sys
import threading

# kafka-python 2.0 imports range from this module, through an import hook that Python no longer calls.
sys.modules["kafka.vendor.six.moves"] = builtins

from kafka import KafkaConsumer, KafkaProducer, TopicPartition  # noqa: E402
from kafka.errors import KafkaConnectionError  # noqa: E402


def produce(servers: str, topic: str, transactional_id: str) -> None:
    config = {"acks": "all", "retries": 10_000, "compression_type": "gzip", "max_in_flight_requests_per_connection": 1}
    if transactional_id:
        config |= {"transactional_id": transactional_id, "transaction_timeout_ms": 600_000}
    producer = KafkaProducer(bootstrap_servers=servers.split(","), **config)
    if transactional_id:
        producer.init_transactions()
    pending = []
    for line in map(str.strip, sys.stdin):
        if " " in line:
            key, value = line.encode().split(b" ", 1)
            pending.append(producer.send(topic, key=key, value=value))
            continue
        if line == "flush":
            while pending:
                pending.pop().get()
        else:
            getattr(producer, f"{line}_transaction")()
        print(line)
    producer.close()


def consume(servers: str, group: str, _protocol: str, *topics: str) -> None:
    config = {"group_id": group, "auto_offset_reset": "earliest"}
    if "isolation_level" in KafkaConsumer.DEFAULT_CONFIG:
        config["isolation_level"] = "read_committed"
    consumer = KafkaConsumer(*topics, bootstrap_servers=servers.split(","), **config)
    running = threading.Thread(target=sys.stdin.read, daemon=True)
    running.start()
    while running.is_alive():
        try:
            # The long first poll and the handler avoid two of the "Client defects" in docs/kafka.md.
            polled = consumer.poll(200 if consumer.assignment() else 180_000)
        except KafkaConnectionError as error:
            logging.warning("poll: %s", error)
            continue
        for records in polled.values():
            for record in records:
                print(record.topic, record.partition, record.offset, record.value.decode())
    consumer.commit()
    consumer.close()


def load(servers: str, topic: str) -> None:
    partition = TopicPartition(topic, 0)
    config = {"client_id": "driver", "auto_offset_reset": "earliest", "value_deserializer": json.loads}
    consumer = KafkaConsumer(bootstrap_servers=servers, **config)
    consumer.assign([partition])
    end = consumer.end_offsets([partition])[partition]
    while consumer.position(partition) < end:
        for record in consumer.poll(200).get(partition, []):
            print(json.dumps(record.value, separators=(",", ":")))
    consumer.close()


logging.basicConfig(level=logging.WARNING)
{"produce": produce, "consume": consume, "load": load}[sys.argv[1]](*sys.argv[2:])
