import assert from "node:assert/strict";
import { test } from "node:test";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

const shout = "export function transform(record, out) { out.keepValue(record.json().toUpperCase() + 'é'); }";

test("a pushed module transforms records", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address, { timeout: 600_000 });
  const transforms = client.transforms();
  await client.createTopic("t");
  const script = await transforms.pushModule("script", shout, { language: "javascript" });
  const download = await fetch(`http://${address}/v1/modules/script`, { headers: { Accept: "application/wasm" } });
  await transforms.pushModule("shout", new Uint8Array(await download.arrayBuffer()));
  assert.equal((await transforms.module("shout", { version: 1 })).sha256, script.sha256);
  await transforms.deleteModule("script", { version: 1 });
  assert.deepEqual((await transforms.modules()).map((m) => m.name), ["shout"]);

  const { version } = await transforms.setPipeline("t", [{ module: "shout" }]);
  await client.produce("t", ['"a"']);
  assert.equal((await transforms.pipeline("t")).stats?.[0]?.records, 1);
  await assert.rejects(transforms.setPipeline("t", [{ module: "shout" }], { ifVersion: version + 1 }), { code: "VERSION_CONFLICT" });
  await transforms.deletePipeline("t", { ifVersion: version });
  await client.produce("t", ["b"]);
  assert.deepEqual((await client.consume("t").poll()).map((r) => r.text()), ["Aé", "b"]);

  await assert.rejects(transforms.pushModule("broken", new Uint8Array(4)), { code: "INVALID_MODULE" });
  await assert.rejects(transforms.pushModule("script", shout), /set language/);
});

test("a pushed Python script transforms records", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address, { timeout: 600_000 });
  const script = "def transform(record, out):\n    out.keep_value([record.json().upper()])\n";
  await client.createTopic("t");
  await client.transforms().pushModule("shout", script, { language: "python" });
  await client.transforms().setPipeline("t", [{ module: "shout" }]);
  await client.produce("t", ['"é"']);
  assert.deepEqual((await client.consume("t").poll()).map((r) => r.json()), [["É"]]);
});
