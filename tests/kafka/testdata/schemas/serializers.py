"""Writes and reads records with confluent-kafka's serializers: serializers.py SERVERS REGISTRY_URL.

The topics avro, protobuf and json require their subjects, and their pipelines mask the field mail.
"""

import json
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

USER = {"id": 2**63 - 1, "mail": "ann@example.org"}
FIELDS = [{"name": "id", "type": "long"}, {"name": "mail", "type": "string"}]
AVRO = {"type": "record", "name": "User", "fields": FIELDS}
JSON = {"title": "User", "type": "object", "properties": {"id": {"type": "integer"}, "mail": {"type": "string"}}}
PROTOBUF = [
    """name: "shop/place.proto" syntax: "proto3" package: "shop"
    message_type { name: "Place" field { name: "city" number: 1 type: TYPE_STRING } }""",
    """name: "user.proto" syntax: "proto3" package: "shop" dependency: "shop/place.proto"
    message_type { name: "Other" }
    message_type { name: "User" field { name: "id" number: 1 type: TYPE_INT64 }
      field { name: "mail" number: 2 type: TYPE_STRING }
      field { name: "place" number: 3 type: TYPE_MESSAGE type_name: ".shop.Place" } }""",
]


def round_trip(servers: str, topic: str, value: bytes) -> bytes:
    """Produces the value and an unframed one, and returns what is stored."""
    errors: list[Any] = []
    producer = Producer({"bootstrap.servers": servers})
    for data in (value, b"unframed"):
        producer.produce(topic, data, partition=0, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
    if errors[0] is not None or errors[1] is None or errors[1].code() != KafkaError.INVALID_RECORD:
        sys.exit(f"{topic}: {errors}")
    consumer = Consumer({"bootstrap.servers": servers, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    message = consumer.poll(120)
    consumer.close()
    if message is None or message.error():
        sys.exit(f"{topic}: no record")
    return message.value() or b""


def main(servers: str, url: str) -> None:
    pool = descriptor_pool.DescriptorPool()
    for text in PROTOBUF:
        pool.Add(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()))
    user = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.User"))
    writer, reader = SchemaRegistryClient({"url": url}), SchemaRegistryClient({"url": url})
    masked = USER | {"mail": "[redacted]"}
    cases: list[tuple[str, Any, Any, Any, Any]] = [
        ("avro", AvroSerializer(writer, json.dumps(AVRO)), AvroDeserializer(reader), USER, masked),
        ("json", JSONSerializer(json.dumps(JSON), writer), JSONDeserializer(None, None, reader), USER, masked),
        (
            "protobuf",
            ProtobufSerializer(user, writer),
            ProtobufDeserializer(user, None, reader),
            user(**USER, place={"city": "Oslo"}),
            user(**masked, place={"city": "Oslo"}),
        ),
    ]
    for topic, serialize, deserialize, value, want in cases:
        context = SerializationContext(topic, MessageField.VALUE)
        got = deserialize(round_trip(servers, topic, serialize(value, context)), context)
        if got != want:
            sys.exit(f"{topic}: got {got}")


if __name__ == "__main__":
    main(*sys.argv[1:])
