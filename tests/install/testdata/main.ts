// Produces a value and prints the records of the topic. Arguments: SERVER TOPIC VALUE.
import { Client } from "@wasmill/client";

const [server, topic, value] = process.argv.slice(2);
const client = new Client(server);
await client.producer(topic).send(value);
for await (const record of client.consume(topic)) {
  console.log(record.text());
}
