"""The state of a derivation, against a real broker."""

import os
import subprocess
import time

from conftest import Broker

import wasmill


def test_state_is_read_by_key_and_prefix(broker: Broker) -> None:
    def cli(command: str, lines: bytes = b"") -> None:
        subprocess.run([os.environ["WASMILL"], *command.split(), "--server", broker.url], input=lines, check=True)

    with wasmill.Client(broker.url) as client:
        client.create_topic("visits")
        client.create_topic("counts")
        cli("module push --builtin aggregate")
        cli("produce visits --key-separator :", b"a+ b:x\na+ b:x\nac:x\nd:x\n")
        cli("derive create count --topic visits --output counts --stage aggregate")
        while (page := client.state("count", key="a+ b")["partitions"][0])["next_offset"] < 4:
            time.sleep(0.02)
        assert page["entries"] == [{"key": "a+ b", "value": '{"count":2}'}]
        page = client.state("count", prefix=b"a", after="a+ b", partition=0, limit=5)["partitions"][0]
        assert [entry["key"] for entry in page["entries"]] == ["ac"]
