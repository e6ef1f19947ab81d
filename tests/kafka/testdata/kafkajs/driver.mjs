// Drives KafkaJS. clients_test.go describes the commands.
import { once } from "node:events";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

// Unlike import, require searches NODE_PATH.
const { Kafka, Partitioners, CompressionTypes } = createRequire(import.meta.url)("kafkajs");
const [command, servers, ...args] = process.argv.slice(2);
const kafka = new Kafka({
  brokers: servers.split(","),
  connectionTimeout: 30_000,
  retry: { retries: 100, maxRetryTime: 1000 },
  logCreator: () => (entry) => console.error(JSON.stringify(entry.log)),
});

async function produce(topic, transactionalId) {
  const producer = kafka.producer({
    idempotent: true,
    transactionalId: transactionalId || undefined,
    transactionTimeout: 600_000,
    createPartitioner: Partitioners.DefaultPartitioner,
    retry: { retries: 100, maxRetryTime: 1000 },
  });
  await producer.connect();
  let sender = producer;
  const messages = [];
  // One partition per call: a retry of send skips the brokers that have answered. It therefore drops, without an error,
  // the records of a partition whose leadership has moved to one of them.
  const flush = async () => {
    const pending = messages.splice(0);
    for (let partition = 0; partition < 3; partition++) {
      const part = pending.filter((_, i) => i % 3 === partition).map((message) => ({ ...message, partition }));
      if (part.length > 0) await sender.send({ topic, messages: part, compression: CompressionTypes.GZIP });
    }
  };
  for await (const line of createInterface({ input: process.stdin })) {
    const [key, value] = line.split(" ");
    if (value) {
      if (messages.push({ key, value }) === 100) await flush();
      continue;
    }
    await flush();
    if (line === "begin") sender = await producer.transaction();
    else if (line !== "flush") await sender[line]();
    console.log(line);
  }
  await producer.disconnect();
}

async function consume(groupId, _protocol, ...topics) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 500, sessionTimeout: 10_000 });
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: true });
  const next = new Map();
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => {
      console.log(`${topic} ${partition} ${message.offset} ${message.value}`);
      next.set(`${topic} ${partition}`, { topic, partition, offset: String(Number(message.offset) + 1) });
    },
  });
  await once(process.stdin.resume(), "end");
  await commit(consumer, groupId, [...next.values()]);
  // disconnect never returns if the consumer is replacing its fetchers, which it does when a broker leaves or returns.
  process.exit();
}

// commit returns when the group has the offsets. commitOffsets does nothing while the consumer restarts.
async function commit(consumer, groupId, offsets) {
  const admin = kafka.admin();
  await admin.connect();
  for (; ; await setTimeout(200)) {
    try {
      await consumer.commitOffsets(offsets);
      const stored = await admin.fetchOffsets({ groupId });
      const storedOffset = ({ topic, partition }) =>
        stored.find((t) => t.topic === topic)?.partitions.find((p) => p.partition === partition)?.offset;
      if (offsets.every((want) => Number(storedOffset(want)) >= Number(want.offset))) return;
    } catch (error) {
      console.error(error);
    }
  }
}

await { produce, consume }[command](...args);
