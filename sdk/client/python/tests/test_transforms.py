"""Pushing modules and setting pipelines."""

import urllib.request

import pytest
from conftest import Broker

import wasmill

SHOUT = "export function transform(record, out) { out.keepValue(record.json().toUpperCase() + 'é'); }"


def test_a_pushed_module_transforms_records(broker: Broker) -> None:
    with wasmill.Client(broker.url, timeout=600) as client:
        client.create_topic("t")
        transforms = client.transforms()
        script = transforms.push_module("script", SHOUT, language="javascript")
        assert transforms.push_module("script", SHOUT, language="javascript")["version"] == script["version"] == 1
        download = urllib.request.Request(broker.url + "/v1/modules/script", headers={"Accept": "application/wasm"})
        with urllib.request.urlopen(download) as response:
            transforms.push_module("shout", response.read())
        assert transforms.module("shout", version=1)["sha256"] == script["sha256"]
        transforms.delete_module("script", version=1)
        assert [m["name"] for m in transforms.modules()] == ["shout"]

        version = transforms.set_pipeline("t", [{"module": "shout"}])["version"]
        client.produce("t", ['"a"'])
        assert transforms.pipeline("t")["stats"][0]["records"] == 1
        with pytest.raises(wasmill.WasmillError, match="VERSION_CONFLICT"):
            transforms.set_pipeline("t", [{"module": "shout"}] * 2, if_version=version + 1)
        transforms.delete_pipeline("t", if_version=version)
        client.produce("t", ["b"])
        assert [r.text for r in client.consume("t")] == ["Aé", "b"]

        with pytest.raises(wasmill.WasmillError, match="INVALID_MODULE"):
            transforms.push_module("broken", b"\0asm")
        with pytest.raises(TypeError, match="set language"):
            transforms.push_module("script", SHOUT)


def test_a_pushed_python_script_transforms_records(broker: Broker) -> None:
    script = "def transform(record, out):\n    out.keep_value(record.json().upper() + 'é')\n"
    with wasmill.Client(broker.url, timeout=600) as client:
        client.create_topic("t")
        transforms = client.transforms()
        transforms.push_module("shout", script, language="python")
        transforms.set_pipeline("t", [{"module": "shout"}])
        client.produce("t", ['"a"'])
        assert [r.text for r in client.consume("t")] == ["Aé"]
