"""Lookup tables, against a real broker."""

import os
import subprocess

import pytest
from conftest import Broker

import wasmill


def test_a_table_is_described_once_a_stage_uses_it(broker: Broker) -> None:
    def cli(command: str, lines: bytes = b"") -> None:
        subprocess.run([os.environ["WASMILL"], *command.split(), "--server", broker.url], input=lines, check=True)

    with wasmill.Client(broker.url) as client:
        client.create_topic("customers", config={"cleanup.policy": "compact"})
        client.create_topic("orders")
        cli("produce customers --key-separator :", b'a:{"name":"Ada"}\n')
        assert client.tables() == []
        with pytest.raises(wasmill.WasmillError) as unused:
            client.table("customers")
        assert unused.value.name == "NOT_FOUND"
        cli("module push --builtin lookup")
        cli('pipeline set orders --stage lookup,config={"table":"customers","key":"value.id","into":"customer"}')
        client.produce("orders", ['{"id":"a"}', '{"id":"a"}', '{"id":"b"}'])
        table = client.table("customers")
        assert [table[name] for name in ("state", "keys", "hits", "misses")] == ["ready", 1, 2, 1]
        assert table["used_by"] == [{"kind": "pipeline", "name": "orders"}]
        assert [t["name"] for t in client.tables()] == ["customers"]
