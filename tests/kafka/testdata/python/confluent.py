"""Drives confluent-kafka. clients_test.go describes the commands."""

import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer


def delivered(error: KafkaError | None, _: Message) -> None:
    if error:
        raise KafkaException(error)


def produce(servers: str, topic: str, transactional_id: str) -> None:
    config = {"bootstrap.servers": servers, "enable.idempotence": True, "compression.type": "lz4"}
    if transactional_id:
        config |= {"transactional.id": transactional_id, "transaction.timeout.ms": 600_000}
    producer = Producer(config)
    if transactional_id:
        producer.init_transactions()
    commands = {
        "begin": producer.begin_transaction,
        "commit": producer.commit_transaction,
        "abort": producer.abort_transaction,
        "flush": producer.flush,
    }
    for line in map(str.strip, sys.stdin):
        if line in commands:
            commands[line]()
            print(line)
        else:
            key, value = line.split(" ", 1)
            producer.produce(topic, key=key, value=value, on_delivery=delivered)
    producer.flush()


def consume(servers: str, group: str, protocol: str, *topics: str) -> None:
    config = {"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest"}
    if protocol == "cooperative":
        config["partition.assignment.strategy"] = "cooperative-sticky"
    else:
        config["group.protocol"] = protocol
    consumer = Consumer(config)
    consumer.subscribe(list(topics))
    running = threading.Thread(target=sys.stdin.read, daemon=True)
    running.start()
    while running.is_alive():
        for record in consumer.consume(1000, 0.2):
            delivered(record.error(), record)
            print(record.topic(), record.partition(), record.offset(), record.value().decode())
    consumer.close()


{"produce": produce, "consume": consume}[sys.argv[1]](*sys.argv[2:])
