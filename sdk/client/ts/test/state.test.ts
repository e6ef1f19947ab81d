import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

test("state is read by key and prefix", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address);
  const cli = (command: string, input = "") =>
    execFileSync(process.env["WASMILL"] ?? "wasmill", [...command.split(" "), "--server", address], { input });
  await client.createTopic("visits");
  await client.createTopic("counts");
  cli("module push --builtin aggregate");
  cli("produce visits --key-separator :", "a+ b:x\na+ b:x\nac:x\nd:x\n");
  cli("derive create count --topic visits --output counts --stage aggregate");
  while ((await client.state("count")).partitions[0]?.next_offset !== 4) await setTimeout(20);
  const one = await client.state("count", { key: "a+ b" });
  assert.deepEqual(one.partitions[0]?.entries, [{ key: "a+ b", value: '{"count":2}' }]);
  const rest = await client.state("count", { prefix: Uint8Array.of(97), after: "a+ b", partition: 0, limit: 5 });
  assert.deepEqual(rest.partitions[0]?.entries, [{ key: "ac", value: '{"count":1}' }]);
});
