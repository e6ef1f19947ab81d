import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

test("a table is described once a stage uses it", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address);
  const cli = (command: string, input = "") =>
    execFileSync(process.env["WASMILL"] ?? "wasmill", [...command.split(" "), "--server", address], { input });
  await client.createTopic("customers", { config: { "cleanup.policy": "compact" } });
  await client.createTopic("orders");
  cli("produce customers --key-separator :", 'a:{"name":"Ada"}\n');
  assert.deepEqual(await client.tables(), []);
  await assert.rejects(client.table("customers"), { code: "NOT_FOUND" });
  cli("module push --builtin lookup");
  cli('pipeline set orders --stage lookup,config={"table":"customers","key":"value.id","into":"customer"}');
  await client.produce("orders", ['{"id":"a"}', '{"id":"a"}', '{"id":"b"}']);
  const { state, keys, hits, misses, used_by } = await client.table("customers");
  assert.deepEqual({ state, keys, hits, misses }, { state: "ready", keys: 1, hits: 2, misses: 1 });
  assert.deepEqual(used_by, [{ kind: "pipeline", name: "orders" }]);
  assert.deepEqual((await client.tables()).map((table) => table.name), ["customers"]);
});
