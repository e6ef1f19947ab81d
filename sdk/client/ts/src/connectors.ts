import type * as api from "./api.gen.js";
import { type Call, noContent, postJSON, type Transport } from "./transport.js";

/** The settings or the status of a connector, with the fields of the HTTP API. */
export type ConnectorFields = Record<string, unknown>;

/** Describes a link, sink or source. */
export type Connector = Pick<
  api.Connector,
  "kind" | "name" | "id" | "version" | "state" | "last_error" | "warnings" | "creator" | "spec" | "status"
>;

/** Administers the connectors of one kind. Made by Client.links, Client.sinks and Client.sources. */
export class Connectors {
  constructor(
    protected readonly transport: Transport,
    private readonly collection: "links" | "sinks" | "sources",
  ) {}

  async list(): Promise<Connector[]> {
    const { collection } = this;
    return (await this.transport.call<Record<string, Connector[]>>(`/v1/${collection}`, { expect: collection }))[collection]!;
  }

  get(name: string): Promise<Connector> {
    return this.call(name, { expect: "state" });
  }

  /** Creates a connector, or replaces its settings. A paused one stays paused. */
  set(name: string, spec: ConnectorFields): Promise<Connector> {
    return this.call(name, { ...postJSON(spec, "state"), method: "PUT" });
  }

  pause(name: string): Promise<Connector> {
    return this.call(name, { ...postJSON({ paused: true }, "state"), method: "PATCH" });
  }

  /** Resumes a paused or halted connector. */
  resume(name: string): Promise<Connector> {
    return this.call(name, { ...postJSON({ paused: false }, "state"), method: "PATCH" });
  }

  delete(name: string): Promise<void> {
    return this.call(name, { method: "DELETE", expect: noContent });
  }

  private call<T>(name: string, call: Call): Promise<T> {
    return this.transport.call(`/v1/${this.collection}/${encodeURIComponent(name)}`, call);
  }
}

/** The result of a promotion. Unless it is complete, the warnings say what may be missing. */
export interface Promotion extends Omit<api.LinkPromoted, "topics"> {
  topics: ConnectorFields[];
}

/** Administers links. */
export class Links extends Connectors {
  constructor(transport: Transport) {
    super(transport, "links");
  }

  /** Makes linked topics writable; by default all of them. Without force, it fails while records are missing. */
  async promote(name: string, options: { topics?: readonly string[]; force?: boolean } = {}): Promise<Promotion> {
    if (options.topics?.length === 0) throw new TypeError("topics is empty; omit it to promote all topics");
    const call = { ...postJSON(options, "complete"), repeatable: false };
    return this.transport.call(`/v1/links/${encodeURIComponent(name)}/promote`, call);
  }
}
