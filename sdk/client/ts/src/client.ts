import type * as api from "./api.gen.js";
import { Connectors, Links, Sinks } from "./connectors.js";
import { Consumer, type ConsumerOptions } from "./consumer.js";
import type { CredentialOptions } from "./credentials.js";
import { WasmillError } from "./errors.js";
import { consumeGroup, type GroupOptions } from "./group.js";
import { produce, type Outcome } from "./produce.js";
import { Producer, type ProducerOptions } from "./producer.js";
import { Queue } from "./queue.js";
import { ConsumedRecord, decode, encode, type Fetched, type Value } from "./records.js";
import { Security } from "./security.js";
import { percentEncode, statePath, type StateQuery } from "./state.js";
import { TransactionalProducer } from "./transaction.js";
import { Transforms } from "./transforms.js";
import { baseURLs, noContent, postJSON, Transport } from "./transport.js";

/** How a client talks to the broker. */
export interface ClientOptions extends CredentialOptions {
  /** How long one attempt of a call may take, in milliseconds: 30,000 by default. */
  timeout?: number;
  /** How long a call is repeated that fails for a moment, in milliseconds: 60,000 by default. */
  retryFor?: number;
}

/** How a topic is made. */
export interface TopicOptions {
  partitions?: number;
  replication?: number;
  config?: Readonly<Record<string, string>>;
  /** A topic of that name may be there, whatever its settings. */
  existOk?: boolean;
}

/** What the broker knows of a topic. */
export interface Topic extends Pick<api.Topic, "name" | "partitions" | "records"> {
  config: Record<string, string>;
  partition_state: (Pick<api.PartitionState, "partition" | "log_start_offset" | "high_watermark"> & { state: string })[];
}

/** Talks to a broker, or to any broker of a cluster. It holds nothing that must be closed. */
export class Client {
  private readonly transport: Transport;

  /** @param server an address, or several with commas between them */
  constructor(server = "http://127.0.0.1:8640", options: ClientOptions = {}) {
    this.transport = new Transport(baseURLs(server), options.timeout ?? 30_000, options.retryFor ?? 60_000, options);
  }

  async createTopic(name: string, { existOk, ...spec }: TopicOptions = {}): Promise<void> {
    try {
      await this.transport.call("/v1/topics", postJSON({ name, ...spec }, "name"));
    } catch (e) {
      if (!(existOk && e instanceof WasmillError && e.code === "TOPIC_ALREADY_EXISTS")) throw e;
    }
  }

  topic(name: string): Promise<Topic> {
    return this.transport.call(`/v1/topics/${encodeURIComponent(name)}`, { expect: "name" });
  }

  async topics(): Promise<string[]> {
    const { topics } = await this.transport.call<api.TopicList>("/v1/topics", { expect: "topics" });
    return topics.map((t) => t.name);
  }

  /** Reads a derivation's state as of its last checkpoints. */
  state(derivation: string, query: StateQuery = {}): Promise<api.DerivationState> {
    return this.transport.call(statePath(derivation, query), { expect: "partitions" });
  }

  /** Describes a lookup table. It fails with NOT_FOUND if no stage uses the topic as a table. */
  table(name: string): Promise<api.Table> {
    return this.transport.call(`/v1/tables/${encodeURIComponent(name)}`, { expect: "name" });
  }

  /** Describes the topics that stages use as lookup tables. */
  async tables(): Promise<api.Table[]> {
    return (await this.transport.call<api.TableList>("/v1/tables", { expect: "tables" })).tables;
  }

  /** The latest committed record of a key in a compacted topic or a view of one. It is null if there is no row. */
  async row(table: string, key: string | Uint8Array): Promise<ConsumedRecord | null> {
    const path = `/v1/tables/${encodeURIComponent(table)}/row?text=true&key=${percentEncode(key)}`;
    try {
      return new ConsumedRecord(table, decode(await this.transport.call<Fetched>(path, { expect: "offset" })));
    } catch (e) {
      if (e instanceof WasmillError && e.code === "UNKNOWN_ROW") return null;
      throw e;
    }
  }

  async deleteTopic(name: string): Promise<void> {
    await this.transport.call(`/v1/topics/${encodeURIComponent(name)}`, { method: "DELETE", expect: noContent });
  }

  /** Writes values in one request, and says of each where it is written, or why not. */
  async produce(topic: string, values: Iterable<Value>): Promise<Outcome[]> {
    return produce(this.transport, topic, Array.from(values, (v) => encode(v)));
  }

  producer(topic: string, options: ProducerOptions = {}): Producer {
    return new Producer(this.transport, topic, options);
  }

  /**
   * A producer of transactions. One that had the id before is fenced, and what it left open is aborted. The broker aborts a
   * transaction `timeout` milliseconds after its first write.
   */
  transactionalProducer(id: string, { timeout = 60_000 } = {}): Promise<TransactionalProducer> {
    return TransactionalProducer.init(this.transport, id, timeout);
  }

  /** Reads a topic or view: `for await (const record of client.consume("orders"))`. */
  consume(topic: string, options: ConsumerOptions = {}): Consumer {
    return new Consumer(this.transport, topic, options);
  }

  /**
   * Reads topics or views as a member of a consumer group: `for await (const record of client.group("billing", ["orders"]))`. Each
   * record goes to one member, and the group remembers how far it has come.
   */
  group(group: string, topics: readonly string[], options: GroupOptions = {}): AsyncGenerator<ConsumedRecord, void, void> {
    return consumeGroup(this.transport, group, topics, options);
  }

  /** The work queue of that name; its `set` makes it. */
  queue(name: string): Queue {
    return new Queue(this.transport, name);
  }

  /** The calls for modules and write pipelines. */
  transforms(): Transforms {
    return new Transforms(this.transport);
  }

  /** The calls for links, which copy topics from another cluster. */
  links(): Links {
    return new Links(this.transport);
  }

  /** The calls for sinks, which deliver a topic to an HTTP endpoint or another cluster. */
  sinks(): Sinks {
    return new Sinks(this.transport);
  }

  /** The calls for sources, which receive webhooks. */
  sources(): Connectors {
    return new Connectors(this.transport, "sources");
  }

  /** The calls for users, tokens, ACLs, quotas and secrets. */
  security(): Security {
    return new Security(this.transport);
  }
}
