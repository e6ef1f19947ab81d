// bench.js SERVER TOPIC RECORDS writes and reads records of 1,000 bytes, and prints the seconds that each takes.
import assert from "node:assert/strict";

import { Client } from "@wasmill/client";

const [server, topic, records] = process.argv.slice(2);
const client = new Client(server);
const producer = client.producer(topic);
const value = "x".repeat(1000);
const began = performance.now();
for (let n = Number(records); n > 0; n--) {
  await producer.room();
  void producer.send(value);
}
await producer.flush();
const written = performance.now();
let read = 0;
for await (const _ of client.consume(topic)) read++;
assert.equal(read, Number(records));
console.log((written - began) / 1000, (performance.now() - written) / 1000);
