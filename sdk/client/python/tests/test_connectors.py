"""Links, sinks and sources, against real brokers."""

import contextlib
import socket
import time
import urllib.request
from pathlib import Path

import pytest
from conftest import Broker

import wasmill


def test_a_source_is_created_paused_resumed_and_deleted(broker: Broker) -> None:
    with wasmill.Client(broker.url) as client:
        sources = client.sources()
        client.create_topic("events")
        client.security().set_secret("hook", "s3cret")
        sources.set("in", {"topic": "events", "scheme": "token", "secrets": ["hook"]})
        assert sources.pause("in")["state"] == "paused"
        assert sources.resume("in")["state"] == "running"
        urllib.request.urlopen(f"{broker.url}/v1/webhooks/in?token=s3cret", b"x").close()
        assert sources.get("in")["status"]["stored"] == 1
        assert [source["name"] for source in sources.list()] == ["in"]
        assert client.sinks().list() == []
        sources.delete("in")
        assert sources.list() == []


def test_a_link_is_promoted(tmp_path: Path) -> None:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        kafka = f"127.0.0.1:{s.getsockname()[1]}"
    with contextlib.ExitStack() as stack:

        def start(name: str, *flags: str) -> wasmill.Client:
            broker = Broker(tmp_path / name, *flags)
            stack.callback(broker.kill)
            return stack.enter_context(wasmill.Client(broker.url))

        origin, client = start("origin", "--kafka", kafka), start("copy", "--allow-outbound", kafka)
        origin.create_topic("orders")
        origin.produce("orders", ["a"])
        client.links().set("old", {"from": {"brokers": [kafka]}, "topics": ["orders"]})
        deadline = time.monotonic() + 120
        while "orders" not in client.topics() or client.topic("orders")["records"] == 0:
            assert time.monotonic() < deadline
            time.sleep(0.05)
        with pytest.raises(ValueError, match="omit it"):
            client.links().promote("old", topics=[])
        assert client.links().promote("old", topics=["orders"])["complete"]
        client.produce("orders", ["b"])
        assert client.topic("orders")["records"] == 2
