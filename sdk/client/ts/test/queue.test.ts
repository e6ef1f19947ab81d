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
