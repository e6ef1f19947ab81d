"""Produces a value and prints the records of the topic. Arguments: SERVER TOPIC VALUE."""

import sys

import wasmill


def main(server: str, topic: str, value: str) -> None:
    with wasmill.Client(server) as client:
        with client.producer(topic) as producer:
            producer.send(value)
        for record in client.consume(topic):
            print(record.text)


if __name__ == "__main__":
    main(*sys.argv[1:])
