// Runs the TypeScript client or KafkaJS. ../clients.go describes the protocol.
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

import { Client } from "../../../sdk/client/ts/dist/index.js";

// Unlike import, require searches NODE_PATH.
const { Kafka, Partitioners, logLevel } = createRequire(import.meta.url)("kafkajs");

const chunk = 100; // records between two readings of the clock
const kafkaBatch = 900; // records; with 1 KiB each, they almost fill a batch of the maximum size

/** Counts records, elapsed time and CPU time from its creation. */
class Meter {
  records = 0;
  #began = performance.now();
  #cpu = process.cpuUsage();
  #end;

  /** @param {number} seconds */
  constructor(seconds) {
    this.#end = this.#began + seconds * 1000;
  }

  /** @param {{ value: Uint8Array }[]} records @param {number} size */
  count(records, size) {
    for (const record of records) if (record.value.length === size) this.records++;
  }

  running() {
    return performance.now() < this.#end;
  }

  report() {
    const { user, system } = process.cpuUsage(this.#cpu);
    return `${this.records} ${(performance.now() - this.#began) / 1e3} ${(user + system) / 1e6}`;
  }
}

/** @typedef {(turn: { server: string, topic: string, value: string, seconds: number }) => Promise<string>} Operation */

/** @type {Record<string, Operation>} */
const wasmill = {
  async produce({ server, topic, value, seconds }) {
    const producer = new Client(server).producer(topic);
    const bytes = Buffer.from(value);
    await producer.send(bytes); // connects
    const meter = new Meter(seconds);
    for (; meter.running(); meter.records += chunk) {
      await producer.room();
      for (let n = 0; n < chunk; n++) void producer.send(bytes);
    }
    await producer.flush();
    return meter.report();
  },

  async consume({ server, topic, value, seconds }) {
    const consumer = new Client(server).consume(topic);
    await consumer.poll(); // connects
    const meter = new Meter(seconds);
    for (let records; meter.running() && (records = await consumer.poll()).length > 0; ) meter.count(records, value.length);
    return meter.report();
  },
};

/** @param {string} server */
const connect = (server) => new Kafka({ brokers: [server], logLevel: logLevel.NOTHING });

/** @type {Record<string, Operation>} */
const kafka = {
  // KafkaJS does not batch records itself. It gets two batches at a time, so that it can work while it waits.
  async produce({ server, topic, value, seconds }) {
    const producer = connect(server).producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
    const bytes = Buffer.from(value);
    const send = (/** @type {number} */ length) =>
      producer.send({ topic, messages: Array.from({ length }, () => ({ value: bytes })) });
    await producer.connect();
    await send(1);
    const meter = new Meter(seconds);
    const sender = async () => {
      for (; meter.running(); meter.records += kafkaBatch) await send(kafkaBatch);
    };
    await Promise.all([sender(), sender()]);
    const report = meter.report();
    await producer.disconnect();
    return report;
  },

  async consume({ server, topic, value, seconds }) {
    const consumer = connect(server).consumer({ groupId: randomUUID(), maxWaitTimeInMs: 100 });
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    const report = await new Promise((resolve, reject) => {
      let meter;
      const eachBatch = async ({ batch }) => {
        meter?.count(batch.messages, value.length);
        meter ??= new Meter(seconds);
        if (!meter.running() || batch.offsetLag() === "0") resolve(meter.report());
      };
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      consumer.run({ autoCommit: false, eachBatch }).catch(reject);
    });
    await consumer.disconnect();
    return report;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const turn = JSON.parse(line);
  console.log(await { wasmill, kafka }[turn.product][turn.operation](turn));
}
