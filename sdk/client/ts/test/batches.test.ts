// Reading a backlog as record batches.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { open, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { Client, type ConsumedRecord, type Consumer } from "@wasmill/client";

import { binary, Broker } from "./broker.js";

async function collect(records: AsyncIterable<ConsumedRecord>, all: ConsumedRecord[] = []): Promise<ConsumedRecord[]> {
  for await (const r of records) all.push(r);
  return all;
}

async function pollAll(consumer: Consumer): Promise<ConsumedRecord[]> {
  const all: ConsumedRecord[] = [];
  for (let records; (records = await consumer.poll()).length > 0; ) all.push(...records);
  return all;
}

/** Only a polled value from a binary response is a view of a larger buffer. */
function fromBatch({ value }: ConsumedRecord): boolean {
  return value !== null && value.byteOffset > 0;
}

for (const timestamps of ["CreateTime", "LogAppendTime"]) {
  test(`batches match JSON with ${timestamps}`, async (t) => {
    const client = new Client((await Broker.start(t)).address);
    await client.createTopic("t", { partitions: 2, config: { "message.timestamp.type": timestamps, "retention.ms": "-1" } });
    const [producer, transactional] = [client.producer("t"), await client.transactionalProducer("p")];
    const values = [null, "", Uint8Array.of(0xff, 0), "é".repeat(9000)];
    for (let round = 0; round < 3; round++) {
      [...values, ...values].forEach((value, n) => {
        const timestamp = new Date([1_700_000_000_123, -1, 0, -1e12][n % 4]!);
        const headers = n % 3 ? { "caf\udce9": value, é: "x" } : {};
        void producer.send(value, { key: values[n >> 1] ?? null, headers, timestamp, partition: n >> 2 });
      });
      await producer.flush();
      await transactional.transact((tx) => tx.send("t", "committed", { partition: 0 }));
    }
    const asJSON = await client.consume("t").poll();
    assert.deepEqual([asJSON.length, asJSON.filter(fromBatch).length], [27, 0]);
    const asBatches = await pollAll(client.consume("t", { maxBytes: 1 }));
    assert.ok(asBatches.filter(fromBatch).length >= 15); // the values after the first batch of each partition
    assert.deepEqual(asBatches.toSorted((a, b) => a.partition - b.partition), asJSON);
    const iterated = await collect(client.consume("t", { maxBytes: 1 }));
    assert.deepEqual(iterated, asBatches);
    for (const bytes of iterated.flatMap((r) => [r.key, r.value, ...r.headers.map(([, value]) => value)])) {
      assert.equal(bytes?.buffer.byteLength, bytes?.length);
    }
  });
}

test("poll moves the position and ends with no records", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("t");
  for (const values of [["a", "b"], ["c"]]) await client.produce("t", values);
  const consumer = client.consume("t", { maxBytes: 1 });
  const poll = async () => [(await consumer.poll()).map((r) => r.text()).join(""), consumer.position];
  assert.deepEqual([await poll(), await poll(), await poll()], [["ab", "0:2"], ["c", "0:3"], ["", "0:3"]]);
  consumer.seek("0:1");
  assert.deepEqual(await poll(), ["b", "0:2"]);
});

test("compressed batches are read as JSON", async (t) => {
  const { address } = await Broker.start(t);
  const client = new Client(address);
  await client.createTopic("t");
  const values = [..."abc"].map((letter) => letter.repeat(1000));
  for (const input of values) {
    execFileSync(binary, ["produce", "t", "--server", address, "--compression", "zstd"], { input, stdio: "pipe" });
  }
  const read = await pollAll(client.consume("t", { maxBytes: 1 }));
  assert.deepEqual([read.map((r) => r.text()), read.some(fromBatch)], [values, false]);
});

test("damage is not delivered", async (t) => {
  const { address, data } = await Broker.start(t);
  const client = new Client(address, { retryFor: 0 });
  await client.createTopic("t");
  const values = Array.from({ length: 40 }, (_, n) => `value ${n} ` + "x".repeat(100 << 10));
  for (const value of values) await client.produce("t", [value]);
  for (const name of await readdir(data, { recursive: true })) {
    const at = name.endsWith(".seg") ? (await readFile(join(data, name))).indexOf("value 5 ") : -1;
    if (at < 0) continue;
    const file = await open(join(data, name), "r+");
    await file.write("rotten", at);
    await file.close();
  }
  const read: ConsumedRecord[] = [];
  await assert.rejects(collect(client.consume("t", { maxBytes: 150_000 }), read), { code: "CORRUPT_MESSAGE" });
  assert.deepEqual(read.map((r) => r.text()), values.slice(0, 5));
});
