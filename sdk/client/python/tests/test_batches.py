"""Reading a backlog as record batches."""

import os
import subprocess
import sys
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from conftest import Broker

import wasmill
from wasmill import _batches, _reader

Responses = list[tuple[bytes, bool]]


@pytest.fixture
def client(broker: Broker) -> Iterator[wasmill.Client]:
    with wasmill.Client(broker.url, retry_for=0) as client:
        yield client


@pytest.fixture
def responses(monkeypatch: pytest.MonkeyPatch) -> Responses:
    """Each binary response, and whether the client used it."""
    seen: Responses = []

    def observe(body: bytes, topic: str, offsets: Mapping[int, int]) -> object:
        decoded = _batches.decode_fetch(body, topic, offsets)
        seen.append((body, decoded is not None))
        return decoded

    monkeypatch.setattr(_reader, "decode_fetch", observe)
    return seen


@pytest.mark.parametrize("timestamps", ["CreateTime", "LogAppendTime"])
def test_batches_match_json(client: wasmill.Client, responses: Responses, timestamps: str) -> None:
    client.create_topic("t", partitions=2, config={"message.timestamp.type": timestamps, "retention.ms": "-1"})
    epoch = datetime(1970, 1, 1, tzinfo=UTC)
    values = [None, b"", b"\xff\x00", "é" * 9000]
    for _ in range(3):
        with client.producer("t") as producer:
            for n, value in enumerate(values * 2):
                timestamp = epoch + timedelta(milliseconds=[1_700_000_000_123, -1, 0, -(10**12)][n % 4])
                headers = {"caf\udce9": value, "é": "x"} if n % 3 else None
                producer.send(value, key=values[n // 2], headers=headers, timestamp=timestamp, partition=n // 4)
        with client.transactional_producer("p").transaction() as tx:
            tx.send("t", "committed", partition=0)
    as_json = client.consume("t").poll()
    assert (len(as_json), responses) == (27, [])
    as_batches = sorted(client.consume("t", max_bytes=1), key=lambda r: r.partition)
    assert as_batches == as_json
    assert {used for _, used in responses} == {True}

    body = min((body for body, _ in responses if b"committed" in body), key=len)
    assert _batches.decode_fetch(body, "t", {0: 0, 1: 0}) is not None
    for size in range(len(body)):
        assert _batches.decode_fetch(body[:size], "t", {0: 0, 1: 0}) is None


def test_lengths_at_varint_boundaries(client: wasmill.Client, responses: Responses) -> None:
    client.create_topic("t")
    client.produce("t", ["read as JSON"])
    fields = [None, *(b"x" * size for size in (0, 1, 63, 64, 127, 128, 8191, 8192))]
    sent = [(key, value, [("n" * len(key or b""), value)]) for key in fields for value in fields]
    sent += [(None, None, [(str(n), None) for n in range(count)]) for count in (0, 63, 64)]
    with client.producer("t") as producer:
        for key, value, headers in sent:
            producer.send(value, key=key, headers=dict(headers))
    consumer = client.consume("t", max_bytes=1)
    records = [record for page in iter(consumer.poll, []) for record in page]
    assert [(r.key, r.value, r.headers) for r in records[1:]] == sent
    assert consumer.position == f"0:{len(records)}"
    assert {used for _, used in responses} == {True}


def test_compressed_batches_are_read_as_json(broker: Broker, client: wasmill.Client, responses: Responses) -> None:
    client.create_topic("t")
    values = [letter * 1000 for letter in "abc"]
    for value in values:
        command = [os.environ["WASMILL"], "produce", "t", "--server", broker.url, "--compression", "zstd"]
        subprocess.run(command, input=value, text=True, check=True)
    assert [r.text for r in client.consume("t", max_bytes=1)] == values
    assert {used for _, used in responses} == {False}


def test_damage_is_not_delivered(client: wasmill.Client, responses: Responses, tmp_path: Path) -> None:
    client.create_topic("t")
    values = [f"value {n:02}" + "x" * (100 << 10) for n in range(40)]
    for value in values:
        client.produce("t", [value])
    (segment,) = (path for path in tmp_path.glob("data/partitions/t.*/0/*.seg") if b"value 30" in path.read_bytes())
    with segment.open("r+b") as file:
        file.seek(file.read().index(b"value 30"))
        file.write(b"rotten")
    read = []
    with pytest.raises(wasmill.WasmillError, match="CORRUPT_MESSAGE"):
        for record in client.consume("t", max_bytes=150_000):
            read.append(record.text)
    assert read == values[:30]
    if sys.platform == "linux":  # elsewhere the broker verifies every response
        assert [used for body, used in responses if b"rotten" in body] == [False]
