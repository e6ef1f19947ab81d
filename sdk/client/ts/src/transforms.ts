import type * as api from "./api.gen.js";
import { type Call, noContent, postJSON, type Transport } from "./transport.js";

const contentTypes = { wasm: "application/wasm", javascript: "text/javascript", python: "text/x-python" };

/** The form of a module's code. */
export type Language = keyof typeof contentTypes;

/** With `ifVersion`, a change fails with VERSION_CONFLICT unless that is the current version. */
export interface Precondition {
  ifVersion?: number;
}

/** Added to the timeout of an upload, which the broker answers when it has compiled the module. */
const compileWait = 300_000;

function modulePath(name: string, version?: number): string {
  return `/v1/modules/${encodeURIComponent(name)}${version === undefined ? "" : `?version=${version}`}`;
}

function pipelinePath(topic: string): string {
  return `/v1/topics/${encodeURIComponent(topic)}/pipeline`;
}

/** A conditional call is not repeated, because it would conflict with its first attempt. */
function under({ ifVersion }: Precondition, call: Call): Call {
  if (ifVersion === undefined) return call;
  return { ...call, headers: { ...call.headers, "If-Match": `"${ifVersion}"` }, repeatable: false };
}

/** Administers modules and write pipelines. Made by Client.transforms. */
export class Transforms {
  constructor(private readonly transport: Transport) {}

  /** Uploads a compiled module, or a script without imports. Code that equals the latest version adds no version. */
  async pushModule(name: string, code: Uint8Array | string, options: { language?: Language } = {}): Promise<api.Module> {
    const { language = "wasm" } = options;
    if (!Object.hasOwn(contentTypes, language)) {
      throw new TypeError(`language must be one of ${Object.keys(contentTypes).join(", ")}, not "${language}"`);
    }
    if (language === "wasm" && typeof code === "string") {
      throw new TypeError("code must be the bytes of a module; for a script, set language");
    }
    const body = typeof code === "string" ? code : new Uint8Array(code);
    const headers = { "Content-Type": contentTypes[language] };
    const call = { method: "PUT", body, headers, expect: "version", wait: compileWait };
    return this.transport.call(modulePath(name), call);
  }

  /** Describes the latest version of each module. */
  async modules(): Promise<api.Module[]> {
    return (await this.transport.call<api.ModuleList>("/v1/modules", { expect: "modules" })).modules;
  }

  /** Describes a version of a module; by default the latest. */
  module(name: string, options: { version?: number } = {}): Promise<api.Module> {
    return this.transport.call(modulePath(name, options.version), { expect: "version" });
  }

  /** Deletes a version of a module; by default all of them. */
  async deleteModule(name: string, options: { version?: number } = {}): Promise<void> {
    await this.transport.call(modulePath(name, options.version), { method: "DELETE", expect: noContent });
  }

  /** Sets a topic's write pipeline. */
  setPipeline(topic: string, stages: readonly api.Stage[], condition: Precondition = {}): Promise<api.Pipeline> {
    return this.transport.call(pipelinePath(topic), under(condition, { ...postJSON({ stages }, "version"), method: "PUT" }));
  }

  /** Describes a topic's write pipeline, with the statistics of its stages. */
  pipeline(topic: string): Promise<api.Pipeline> {
    return this.transport.call(pipelinePath(topic), { expect: "version" });
  }

  /** Removes a topic's write pipeline. */
  async deletePipeline(topic: string, condition: Precondition = {}): Promise<void> {
    await this.transport.call(pipelinePath(topic), under(condition, { method: "DELETE", expect: noContent }));
  }
}
