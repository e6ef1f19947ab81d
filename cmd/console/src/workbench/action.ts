import { hasStatus, path, request, requestText, send, type DerivationInput, WasmillError, type Module } from "../api";
import { withMember } from "./jsontext";
import { parsePipeline, scriptText, stagesJSON, type Pipeline, type Place, type Stage } from "./model";
import { languageOf } from "./script";

/**
 * A change that the workbench can make. `perform` makes it, and `commandOf` gives its equivalent for the CLI.
 * `version` is the version that the pipeline, view or derivation must have, or 0 if it must not exist. `allowMixed`
 * makes the change although a join, window or total has records of the old flow.
 */
export type Action = { topic: string; version: number; allowMixed?: boolean } & (
  | { kind: "activate"; stages: Stage[]; allWrites?: boolean }
  | { kind: "try"; stages: Stage[]; active: Stage[]; percent?: number }
  | { kind: "promote" | "rollback" | "delete" }
  | { kind: "view"; stages: Stage[]; name: string; hiddenRows?: string }
  | {
      kind: "derive";
      stages: Stage[];
      name: string;
      inputs?: DerivationInput[];
      output: string;
      createOutput: number;
      startFrom: string;
    }
);

/** The address of a view or derivation, or of the write pipeline of the topic with that name. */
export function urlOf(place: Place, name: string): string {
  return place === "write" ? path`/v1/topics/${name}/pipeline` : path`/v1/${place}s/${name}`;
}

export async function fetchPipeline(url: string, signal: AbortSignal): Promise<Pipeline | null> {
  try {
    return parsePipeline(await requestText(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(60_000)]) }));
  } catch (error) {
    if (hasStatus(error, 404)) return null;
    throw error;
  }
}

/** Returns the changed pipeline, view or derivation, or null if it no longer exists. */
export async function perform(action: Action): Promise<Pipeline | null> {
  const { topic } = action;
  const pipeline = urlOf("write", topic);
  const stages = "stages" in action ? stagesJSON(await upload(action.stages)) : "[]";
  const withStages = (fields: object) => withMember(JSON.stringify(fields), "stages", stages);
  switch (action.kind) {
    case "activate": // without all_writes, the broker keeps the current setting
      return change("PUT", pipeline, action, withStages({ all_writes: action.allWrites }));
    case "try": {
      const candidate = withStages({ percent: action.percent });
      return change("PUT", pipeline, action, `{"stages":${stagesJSON(action.active)},"candidate":${candidate}}`);
    }
    case "delete":
      return change("DELETE", pipeline, action);
    case "promote":
    case "rollback":
      return change("POST", `${pipeline}/${action.kind}`, action);
    case "view":
      return change("PUT", urlOf("view", action.name), action, withStages({ topic, hidden_rows: action.hiddenRows }));
    case "derive": {
      const { name, inputs, output, createOutput, startFrom } = action;
      const definition = withStages({ topic, inputs, output, start_from: startFrom });
      if (createOutput) await request("/v1/topics", { json: { name: output, partitions: createOutput } });
      try {
        return await change("PUT", urlOf("derivation", name), action, definition);
      } catch (error) {
        // After any other error the derivation may exist. A user who may not delete the topic keeps it.
        const refused = error instanceof WasmillError && error.status >= 400 && error.status < 500 && !error.retriable;
        if (createOutput && refused) await request(path`/v1/topics/${output}`, { method: "DELETE" }).catch(() => {});
        throw error;
      }
    }
  }
}

async function change(method: string, url: string, action: Action, body?: string): Promise<Pipeline | null> {
  const { version, allowMixed } = action;
  const condition: Record<string, string> = version ? { "If-Match": `"${version}"` } : { "If-None-Match": "*" };
  const headers = { ...condition, ...(body && { "Content-Type": "application/json" }) };
  const text = await requestText(url, { method, body, headers, query: { allow_mixed: allowMixed || undefined } });
  return text === "" ? null : parsePipeline(text);
}

/** Stores the plugins and scripts of stages as modules. Unchanged code keeps its version. */
async function upload(stages: Stage[]): Promise<Stage[]> {
  const stored: Stage[] = [];
  for (const stage of stages) {
    const { source } = stage;
    if (source.kind === "module") {
      stored.push(stage);
      continue;
    }
    const [type, body] =
      source.kind === "script"
        ? [languageOf(source).mediaType, scriptText(source.script)]
        : ["application/wasm", await (await send(path`/v1/plugins/${source.plugin}`)).arrayBuffer()];
    const options = { method: "PUT", body, headers: { "Content-Type": type } };
    const { version } = await request<Module>(path`/v1/modules/${stage.module}`, options);
    stored.push({ ...stage, source: { kind: "module", version } });
  }
  return stored;
}
