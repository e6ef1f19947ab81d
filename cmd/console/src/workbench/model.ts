import {
  stringifyJSON,
  type Candidate as ServedCandidate,
  type DerivationInput,
  type Stage as ServedStage,
  type StageFailures,
} from "../api";
import { compact, elements, member, syntaxError, withMember } from "./jsontext";
import type { Script } from "./script";

export type Place = "write" | "view" | "derivation";
export type Policy = ServedStage["on_error"];

/** The fields of a stage other than its module and configuration. Fields that are not listed here are preserved. */
export type StageOptions = Omit<ServedStage, "module" | "version" | "config">;

/** Where a stage's code comes from. Plugins and scripts are uploaded only when the draft is deployed. */
export type Source =
  { kind: "plugin"; plugin: string } | ({ kind: "script" } & Script) | { kind: "module"; version: number };

export interface Stage {
  id: string;
  module: string;
  source: Source;
  /** JSON text, possibly invalid while it is edited. Empty for none. */
  config: string;
  options: StageOptions;
}

export type Candidate = Omit<ServedCandidate, "stages"> & { stages: Stage[] };

/** A write pipeline, view or derivation. */
export interface Pipeline {
  topic: string;
  /** Of a view or derivation. */
  name?: string;
  /** Of a derivation. */
  output?: string;
  inputs?: DerivationInput[];
  start_from?: string;
  idle_timeout_ms?: number;
  reads?: string;
  reads_by_default?: boolean;
  misreads_rows?: boolean;
  /** Of a view. */
  hidden_rows?: string;
  paused?: boolean;
  pause_reason?: string;
  version: number;
  stages: Stage[];
  candidate?: Candidate;
  all_writes?: boolean;
  error?: string;
  warnings?: string[];
  failures?: StageFailures[];
}

/** Parses a pipeline and keeps the text of each configuration. */
export function parsePipeline(text: string): Pipeline {
  const parsed = JSON.parse(text) as Pipeline;
  parsed.stages = parseStages(text);
  if (parsed.candidate) parsed.candidate.stages = parseStages(member(text, "candidate") ?? "{}");
  return parsed;
}

/** Parses the stages of a JSON object. */
export function parseStages(owner: string): Stage[] {
  return elements(member(owner, "stages") ?? "[]").map((text, i) => {
    const fields = JSON.parse(withMember(text, "config", undefined)) as StageOptions & {
      module: string;
      version: number;
    };
    const { module, version, ...options } = fields;
    const config = member(text, "config") ?? "";
    // The broker has filled in the default. It must follow the configuration when that is edited.
    if (options.tables?.length === 1 && options.tables[0] === configuredTable(config)) delete options.tables;
    return {
      id: `${i}-${module}`,
      module,
      source: { kind: "module", version },
      config,
      options,
    };
  });
}

function configuredTable(config: string): string | undefined {
  const table = syntaxError(config) ? undefined : (JSON.parse(config) as { table?: unknown } | null)?.table;
  return typeof table === "string" ? table : undefined;
}

/** The tables that a stage may read. */
export function tablesOf({ options, config }: Stage): string[] {
  return options.tables ?? [configuredTable(config) ?? []].flat();
}

/** The JSON of an object with a stage's configuration added. */
export function withConfig(fields: object, stage: Stage): string {
  const json = stringifyJSON(fields);
  return stage.config.trim() === "" ? json : `${json.slice(0, -1)},"config":${compact(stage.config)}}`;
}

/** The JSON of stages whose modules are stored. */
export function stagesJSON(stages: readonly Stage[]): string {
  const one = (s: Stage) => withConfig({ ...s.options, module: reference(s) }, s);
  return `[${stages.map(one).join(",")}]`;
}

/** NAME@VERSION for a stored module, otherwise NAME. */
export function reference({ module, source }: Stage): string {
  return source.kind === "module" ? `${module}@${source.version}` : module;
}

/** A script ends with a newline, like the file that the equivalent command writes. Both then upload the same bytes. */
export function scriptText(script: string): string {
  return script.endsWith("\n") ? script : script + "\n";
}

/** Whether a place has an on_error policy. Only a producer can be told of a rejection, and a producer cannot wait. */
export function allowsPolicy(place: Place, policy: string | undefined): boolean {
  return !((policy === "reject" && place !== "write") || (policy === "pause" && place === "write"));
}

/** Replaces the policies that are unset, or that the place lacks, with `proposed`. Only a derivation keeps stage ids. */
export function forPlace(stages: readonly Stage[], place: Place, proposed?: Policy): Stage[] {
  return stages.map((s) => {
    const on_error = (allowsPolicy(place, s.options.on_error) ? s.options.on_error : undefined) ?? proposed;
    const id = place === "derivation" ? s.options.id : undefined;
    const keeps_keys = place === "derivation" ? s.options.keeps_keys : undefined;
    return { ...s, options: { ...s.options, on_error, id, keeps_keys } };
  });
}

/** Prepares stages for another destination: those that encode for it must not keep the schema of the previous one. */
export function forNewDestination(stages: readonly Stage[]): Stage[] {
  return stages.map((s) =>
    s.options.encode?.replace(/^prune:/, "") === "destination"
      ? { ...s, options: { ...s.options, schema_id: undefined } }
      : s,
  );
}

/**
 * Gives stages the ids and schemas that the broker assigned when `sent` was stored as `stored`, so that later edits keep
 * their state and their output format.
 */
export function withAssignedIDs(stages: readonly Stage[], sent: readonly Stage[], stored: readonly Stage[]): Stage[] {
  return stages.map((s) => {
    const assigned = stored[sent.findIndex((other) => other.id === s.id)]?.options;
    const id = s.options.id ?? assigned?.id;
    const schema_id = assigned && assigned.encode === s.options.encode ? assigned.schema_id : s.options.schema_id;
    return { ...s, options: { ...s.options, id, schema_id } };
  });
}

export const maxStages = 16;

export function nameError(name: string): string | undefined {
  if (/^[\w.-]{1,249}$/.test(name) && !/^\.\.?$/.test(name)) return undefined;
  return "A name has 1 to 249 letters, digits, dots, dashes and underscores.";
}

export interface StageError {
  stage: number;
  message: string;
}

/** Finds the first error that needs no request to the broker. */
export function checkStages(stages: readonly Stage[]): StageError | undefined {
  for (const [stage, s] of stages.entries()) {
    const syntax = s.config.trim() === "" ? undefined : syntaxError(s.config);
    const uploads = stages
      .slice(0, stage)
      .filter((other) => other.module === s.module && other.source.kind !== "module");
    const clash =
      s.source.kind !== "module" && uploads.some((other) => JSON.stringify(other.source) !== JSON.stringify(s.source));
    const message =
      nameError(s.module) ??
      (syntax && `The configuration is not valid JSON: ${syntax}`) ??
      (clash ? `Another stage uploads different code as ${s.module}. Rename one of them.` : undefined);
    if (message) return { stage, message };
  }
  return undefined;
}

/** The first of base, base-2, base-3 and so on that no stage has as its module. */
export function unusedModuleName(base: string, stages: readonly Stage[]): string {
  let name = base;
  for (let n = 2; stages.some((s) => s.module === name); n++) name = `${base}-${n}`;
  return name;
}

export function newStage(module: string, source: Source, config = ""): Stage {
  return { id: crypto.getRandomValues(new Uint32Array(2)).join("-"), module, source, config, options: {} };
}

/** A copy of a stage. It has no id, because the state stays with the original. */
export function duplicate({ module, source, config, options }: Stage): Stage {
  return { ...newStage(module, source, config), options: { ...options, id: undefined } };
}
