// Behavior that is specific to TypeScript. The scenarios that all clients share are in tests/clients.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Client, PartlyFailed, TransactionAborted, type ConsumedRecord, type Value } from "@wasmill/client";

import { Broker } from "./broker.js";

async function connect(t: TestContext): Promise<Client> {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("t");
  return client;
}

async function texts(records: AsyncIterable<ConsumedRecord>): Promise<string[]> {
  const all = [];
  for await (const r of records) all.push(r.text());
  return all;
}

test("topic options", async (t) => {
  const client = await connect(t);
  for (const partitions of [3, 4]) await client.createTopic("wide", { partitions, existOk: true });
  assert.equal((await client.topic("wide")).partitions, 3);
});

test("short-lived producers spread keyless records", async (t) => {
  const client = await connect(t);
  await client.createTopic("wide", { partitions: 6 });
  const used = new Set<number | undefined>();
  for (let i = 0; i < 20; i++) used.add((await client.producer("wide").send(1))?.partition);
  assert.ok(used.size >= 3);
});

test("data that JSON would lose is refused", async (t) => {
  const client = await connect(t);
  const producer = client.producer("t");
  const lossy = [NaN, -Infinity, 1n, Symbol(), new Map([[1, 2]]), new Set([1]), new Date(NaN), Promise.resolve(1)];
  const nested = lossy.flatMap((v) => [[v], { a: { b: v } }]);
  for (const value of [...lossy, ...nested, undefined, [undefined], () => 1, "\ud800"] as Value[]) {
    assert.throws(() => producer.send(value), TypeError);
    assert.throws(() => producer.send(1, { headers: { h: value } }), TypeError);
    if (value !== undefined) assert.throws(() => producer.send(1, { key: value }), TypeError);
  }
  assert.throws(() => producer.send(1, { partition: NaN }), TypeError);
  assert.throws(() => producer.send(1, { timestamp: new Date(NaN) }), TypeError);
  const { buffer } = new TextEncoder().encode("abc");
  await client.produce("t", [{ a: 1, b: undefined }, [new Date(0)], {}, buffer, new DataView(buffer, 1)] as Value[]);
  assert.deepEqual(await texts(client.consume("t")), ['{"a":1}', '["1970-01-01T00:00:00.000Z"]', "{}", "abc", "bc"]);
});

test("a producer sends exactly the bytes of a view", async (t) => {
  const client = await connect(t);
  const producer = client.producer("t");
  const bytes = Uint8Array.from({ length: 100_000 }, (_, n) => n);
  const values = [bytes.subarray(0, 0), bytes.subarray(30, 300), bytes.subarray(1)];
  for (const value of values) for (const options of [undefined, { key: value }]) void producer.send(value, options);
  await producer.flush();
  const read = [];
  for await (const r of client.consume("t")) read.push([r.key, r.value]);
  assert.deepEqual(read, values.flatMap((value) => [[null, value], [value, value]]));
});

test("concurrent flushes all throw", async (t) => {
  const producer = (await connect(t)).producer("none", { linger: 3_600_000, batchSize: 30 });
  for (const n of [1, 2, 3]) void producer.send(n);
  await Promise.all([assert.rejects(producer.flush(), PartlyFailed), assert.rejects(producer.flush(), { failed: 3 })]);
  await producer.flush();
});

test("streams do not read ahead of the position", async (t) => {
  const client = await connect(t);
  const consumer = client.consume("t", { follow: true });
  const [reader, writer] = [consumer.readable().getReader(), client.producer("t").writable().getWriter()];
  for (let n = 0; n < 1000; n++) await writer.write({ n });
  await writer.close();
  for (let n = 0; n < 1000; n++) {
    assert.deepEqual((await reader.read()).value?.json(), { n });
    await nextTurn();
    assert.equal(consumer.position, `0:${n + 1}`);
  }
  const waiting = reader.read();
  await reader.cancel();
  assert.ok((await waiting).done);
});

test("a signal ends a consumer, also within a fetch", async (t) => {
  const client = await connect(t);
  await client.produce("t", [0, 1, 2]);
  const idle = new AbortController();
  const options = { start: "latest", follow: true, signal: idle.signal };
  const waiting = [client.consume("t", options), client.group("idle", ["t"], options)].map(texts);
  idle.abort(new Error("enough"));
  await Promise.all(waiting.map((w) => assert.rejects(w, /enough/)));

  const seen: string[] = [];
  for (const grouped of [false, true, true]) {
    const stop = new AbortController();
    const { signal } = stop;
    await assert.rejects(async () => {
      for await (const r of grouped ? client.group("g", ["t"], { signal }) : client.consume("t", { signal })) {
        seen.push(r.text());
        stop.abort(new Error("enough"));
      }
    }, /enough/);
  }
  assert.deepEqual(seen, ["0", "0", "1"]);
});

test("concurrent transactions take turns", async (t) => {
  const client = await connect(t);
  const producer = await client.transactionalProducer("p");
  const send = (value: number, ...topics: string[]) =>
    producer.transact((tx) => topics.forEach((topic) => tx.send(topic, value)));
  await Promise.all([assert.rejects(send(1, "t", "none"), TransactionAborted), send(2, "t")]);
  assert.deepEqual(await texts(client.consume("t")), ["2"]);
});
