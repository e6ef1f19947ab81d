import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, TransactionAborted } from "@wasmill/client";

import { Broker } from "./broker.js";

async function values(client: Client, topic: string): Promise<unknown[]> {
  const all = [];
  for await (const r of client.consume(topic)) all.push(r.json());
  return all;
}

test("a transaction takes effect whole or not at all", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("t");
  const producer = await client.transactionalProducer("p");
  const send = (value: number, ...topics: string[]) => producer.transact((tx) => topics.forEach((topic) => tx.send(topic, value)));
  await Promise.all([assert.rejects(send(1, "t", "none"), TransactionAborted), send(2, "t")]);
  await client.transactionalProducer("p");
  await assert.rejects(send(3, "t"), { code: "PRODUCER_FENCED" });
  assert.deepEqual(await values(client, "t"), [2]);
});

test("what a member makes of its records takes effect once, although a commit is refused", async (t) => {
  const broker = await Broker.start(t);
  const client = new Client(broker.address);
  await client.createTopic("in");
  await client.createTopic("out");
  await client.produce("in", [1, 2]);
  const seen: unknown[] = [];
  for (let i = 0; i < 2; i++) {
    const producer = await client.transactionalProducer("p");
    const processing = producer.process("g", ["in"], async (tx, record) => {
      seen.push(record.json());
      tx.send("out", 2 * Number(record.json()));
      if (seen.length === 1) broker.cli("group", "reset", "g", "--topic", "in", "--to", "earliest");
      if (seen.length === 4) await client.produce("in", [3]);
      if (seen.length > 4) throw new Error("enough");
    });
    await assert.rejects(processing, /enough/);
  }
  assert.deepEqual(seen, [1, 2, 1, 2, 3, 3]);
  assert.deepEqual(await values(client, "out"), [2, 4]);
});
