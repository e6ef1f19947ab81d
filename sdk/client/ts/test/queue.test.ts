import assert from "node:assert/strict";
import { test } from "node:test";

import { Client } from "@wasmill/client";

import { Broker } from "./broker.js";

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

test("a prefetched record that another worker holds is skipped", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("jobs");
  await client.produce("jobs", ["a", "b", "c"]);
  const queue = client.queue("q");
  await queue.set("jobs", { lease: 600_000 });
  t.mock.timers.enable({ apis: ["setInterval"] }); // as if the loop body blocked the event loop
  const jobs = queue.records({ maxRecords: 3, lease: 1000 });
  await queue.ack((await jobs.next()).value!);
  const [taken] = await queue.receive({ wait: 60_000 });
  const next = (await jobs.next()).value!;
  assert.deepEqual([taken?.text(), next.text()], ["b", "c"]);
  await jobs.return();
});

test("a prefetched record starts with a renewed lease", async (t) => {
  const client = new Client((await Broker.start(t)).address);
  await client.createTopic("jobs");
  await client.produce("jobs", ["a", "b", "c"]);
  const queue = client.queue("q");
  await queue.set("jobs", { lease: 600_000 });
  let now = performance.now();
  t.mock.method(performance, "now", () => now);
  const extend = t.mock.method(queue, "extend");
  const renewals = [];
  for await (const job of queue.records({ maxRecords: 3 })) {
    renewals.push(extend.mock.callCount());
    if (job.text() === "a") now += 60_000;
    if (job.text() === "c") break;
  }
  assert.deepEqual(renewals, [0, 1, 1]);
});
