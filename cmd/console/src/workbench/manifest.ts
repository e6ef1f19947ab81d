// Writes a draft in the format of `wasmill apply`. Import it lazily: the YAML library is large.
import { stringify, type ScalarTag } from "yaml";
import type { DerivationInput } from "../api";
import { compact, elements, members } from "./jsontext";
import { scriptText, unusedModuleName, type Stage } from "./model";

/** The write pipeline, view or derivation that has the stages. */
export type Owner =
  | { kind: "pipeline"; topic: string; all_writes?: boolean }
  | { kind: "view"; name: string; topic: string; hidden_rows?: string }
  | {
      kind: "derivation";
      name: string;
      /** Absent with inputs. */
      topic?: string;
      inputs?: DerivationInput[];
      output: string;
      start_from?: string;
      idle_timeout_ms?: number;
      reads?: string;
      paused?: boolean;
    };

/** A JSON number, true, false or null as it was typed. A JavaScript number would round a long one. */
class Literal {
  constructor(readonly text: string) {}
}

const literalTag: ScalarTag = {
  tag: "!literal",
  default: true, // written without the tag
  identify: (value) => value instanceof Literal,
  resolve: (text) => new Literal(text),
  stringify: ({ value }) => (value as Literal).text,
};

/** The library writes these unescaped, but a YAML 1.1 parser refuses them or takes them for line breaks. */
const unprintable = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Quotes the text that needs those escapes, the merge key, and text whose first line would look like indentation. */
const quotedTag: ScalarTag = {
  tag: "!quoted",
  default: true,
  identify: (value) => typeof value === "string" && (value.search(unprintable) >= 0 || /^<<$|^\s/.test(value)),
  resolve: (text) => text,
  stringify: ({ value }) =>
    JSON.stringify(value).replace(unprintable, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`),
};

/** Keeps `wasmill apply` from taking text for a variable. */
const escape = (text: string) => text.replaceAll("${", () => "$${");

/** Converts compact JSON, and keeps the order of its members. */
function valueOf(json: string): unknown {
  if (json.startsWith("{")) return new Map(members(json).map(([key, value]) => [escape(key), valueOf(value)]));
  if (json.startsWith("[")) return elements(json).map(valueOf);
  return json.startsWith('"') ? escape(JSON.parse(json) as string) : new Literal(json);
}

function stageOf({ module, source, config, options }: Stage): unknown {
  const version = source.kind === "module" ? source.version : undefined;
  // A schema id is valid in only one cluster.
  const fields = valueOf(JSON.stringify({ module, version, ...options, schema_id: undefined })) as Map<string, unknown>;
  return config.trim() === "" ? fields : fields.set("config", valueOf(compact(config)));
}

/** Renames the modules in the file that share a name with a stored one: `wasmill apply` would replace that in every stage. */
function withDistinctModules(stages: readonly Stage[]): Stage[] {
  const stored = new Set(stages.filter((s) => s.source.kind === "module").map((s) => s.module));
  return stages.map((s) =>
    s.source.kind !== "module" && stored.has(s.module) ? { ...s, module: unusedModuleName(s.module, stages) } : s,
  );
}

function modulesOf(stages: readonly Stage[]): object[] {
  const modules = new Map<string, object>();
  for (const { module: name, source } of stages) {
    if (source.kind === "plugin") modules.set(name, { name, builtin: source.plugin });
    if (source.kind === "script")
      modules.set(name, { name, language: source.language, script: scriptText(source.script) });
  }
  return [...modules.values()];
}

/** The stages must be valid. newTopic is an output topic that does not exist yet. */
export function manifestOf(
  { kind, ...owner }: Owner,
  draft: readonly Stage[],
  newTopic?: { name: string; partitions: number },
): string {
  const stages = withDistinctModules(draft);
  const modules = modulesOf(stages);
  if ("inputs" in owner) owner.inputs = owner.inputs?.map(({ topic, key }) => ({ topic, key: key && escape(key) }));
  const manifest = {
    topics: newTopic && [newTopic],
    modules: modules.length > 0 ? modules : undefined,
    [`${kind}s`]: [{ ...owner, stages: stages.map(stageOf) }],
  };
  // compat quotes the text that other YAML readers take for a number, a date or a boolean.
  return stringify(manifest, {
    customTags: (tags) => [literalTag, quotedTag, ...tags],
    compat: "yaml-1.1",
    lineWidth: 0,
  });
}
