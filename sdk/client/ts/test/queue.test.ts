import assert from "node:assert/strict";
import { test } from "node:test";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

test("the life of a record in a work queue", async (t) => {
  const broker = await Broker.start(t);
  const client = new Client(broker.address);
  await client.createTopic("jobs");
  await client.createTopic("failed");
  await client.produce("jobs", [Uint8Array.of(255), "again", "later", "bad"]);
  const queue = client.queue("q");
  await queue.set("jobs", { lease: 600_000, deadLetterTopic: "failed" });
  const [done, again, later, bad] = await queue.receive({ maxRecords: 10 });
  assert.ok(done && again && later && bad);
  assert.deepEqual([done.topic, done.value, done.deliveries], ["jobs", Uint8Array.of(255), 1]);
  await broker.kill();
  await broker.start();
  await queue.ack([done]);
  await queue.nack(later, { delay: 600_000 });
  await queue.extend(again, { lease: 100 });
  for await (const second of queue.records()) {
    assert.deepEqual([second.text(), second.deliveries], ["again", 2]);
    break;
  }
  await assert.rejects(queue.ack(again), { code: "INVALID_RECORD_STATE" });
  assert.deepEqual((await queue.describe()).backlog, { total: 3, available: 0, leased: 2, delayed: 1, dead: 0 });
  await queue.reject(bad);
  for await (const letter of client.consume("failed", { follow: true })) {
    assert.equal(letter.text(), "bad");
    break;
  }
  await queue.delete();
  await assert.rejects(queue.receive(), { code: "UNKNOWN_QUEUE" });
});

test("a loop that ends releases its prefetched records", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("jobs");
  await client.produce("jobs", ["a", "b", "c", "d"]);
  const queue = client.queue("q");
  await queue.set("jobs", { lease: 600_000, maxDeliveries: 1 });
  for await (const job of queue.records({ maxRecords: 4 })) {
    await queue.ack(job);
    break;
  }
  assert.equal((await queue.describe()).backlog.available, 3);
  const stop = new AbortController();
  await assert.rejects(async () => {
    for await (const job of queue.records({ maxRecords: 4, signal: stop.signal })) {
      await queue.ack(job);
      stop.abort();
    }
  }, { name: "AbortError" });
  const left = await queue.receive({ maxRecords: 4 });
  assert.deepEqual(left.map((job) => [job.text(), job.deliveries]), [["c", 1], ["d", 1]]);
});
