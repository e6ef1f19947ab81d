import assert from "node:assert/strict";
import { test } from "node:test";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

// The larger position is sent in a request body.
for (const partitions of [2, 101]) {
  test(`the broker applies a condition to ${partitions} partitions`, async (t) => {
    const client = new Client((await Broker.start(t)).address);
    await client.createTopic("orders", { partitions });
    for (let n = 0; n < 30; n++) await client.produce("orders", [{ n }]);
    await client.produce("orders", ["no JSON"]);
    const found = client.consume("orders", { where: "value.n >= 28", maxBytes: 1 });
    const matches = [];
    for await (const record of found) matches.push(JSON.stringify(record.json()));
    assert.deepEqual(matches.sort(), ['{"n":28}', '{"n":29}']);
    assert.deepEqual([found.searched, found.unevaluated], [31, 1]);
    assert.deepEqual(await client.consume("orders", { start: found.position }).poll(), []);
    for (const where of ["value.n >=", ""]) {
      await assert.rejects(client.consume("orders", { where }).poll(), { code: "INVALID_REQUEST" });
    }
  });
}

test("a row is read by key", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("users", { partitions: 2, config: { "cleanup.policy": "compact" } });
  const keys = ["a/../b", "1+1 & 100%41", "", Uint8Array.of(0, 255, 37)];
  const producer = client.producer("users");
  for (const [n, key] of keys.entries()) await producer.send({ n }, { key });
  await producer.send("here", { key: "gone" });
  await producer.send(null, { key: "gone" });
  await producer.flush();
  for (const [n, key] of keys.entries()) assert.deepEqual((await client.row("users", key))?.json(), { n });
  assert.equal(await client.row("users", "gone"), null);
  await assert.rejects(client.row("nothing", "a"), { code: "UNKNOWN_TOPIC_OR_PARTITION" });
});

test("a search reports an open transaction", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address);
  const post = async (path: string, body: object) => {
    const request = { method: "POST", body: JSON.stringify(body), headers: { "Content-Type": "application/json" } };
    return (await (await fetch(`http://${address}${path}`, request)).json()) as { transaction: string };
  };
  await client.createTopic("orders");
  const { transaction } = await post("/v1/transactions/import/init", {});
  await post(`/v1/topics/orders/records?transaction=${transaction}`, { records: [{ value: { n: 1 } }] });
  await client.produce("orders", [{ n: 2 }]);
  const found = client.consume("orders", { where: "value.n == 2" });
  assert.deepEqual([await found.poll(), found.openTransaction], [[], true]);
});
