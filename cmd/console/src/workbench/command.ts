import type { DerivationInput } from "../api";
import { quote, wasmill } from "../ui";
import type { Action } from "./action";
import { compact } from "./jsontext";
import { reference, scriptText, type Stage } from "./model";
import { languageOf } from "./script";

/** The shell commands that have the same effect as an action. Each runs only if the previous one succeeded. */
export function commandOf(action: Action): string {
  const stages = "stages" in action ? action.stages : [];
  const steps = [
    ...new Set(stages.flatMap(uploadSteps)),
    ...actionSteps(
      action,
      stages.map((s) => ["--stage", stageArgument(s)]),
    ),
  ];
  // A here-document begins on the line after its command, so the operator goes on the first line.
  const chained = (step: string) => (step.startsWith("cat ") ? step.replace("\n", " &&\n") : `${step} &&`);
  return steps.map((step, i) => (i < steps.length - 1 ? chained(step) : step)).join("\n");
}

function actionSteps(action: Action, stages: string[][]): string[] {
  const { topic } = action;
  const condition = ["--if-version", String(action.version), ...(action.allowMixed ? ["--allow-mixed"] : [])];
  switch (action.kind) {
    case "activate": {
      const allWrites = action.allWrites === undefined ? [] : [`--all-writes=${action.allWrites}`];
      return [wasmill("pipeline set", [topic], [...condition, ...allWrites], stages)];
    }
    case "try": {
      const share = action.percent ? ["--percent", String(action.percent)] : [];
      return [wasmill("pipeline try", [topic], [...share, ...condition], stages)];
    }
    case "view": {
      const hidden = action.hiddenRows ? ["--hidden-rows", action.hiddenRows] : [];
      return [wasmill("view create", [action.name], ["--topic", topic, ...hidden, ...condition], stages)];
    }
    case "derive": {
      const sources = action.inputs?.flatMap((input) => ["--input", inputArgument(input)]) ?? ["--topic", topic];
      const flags = [...sources, "--output", action.output, "--start-from", action.startFrom, ...condition];
      const create = action.createOutput
        ? [wasmill("topic create", [action.output], ["--partitions", String(action.createOutput)])]
        : [];
      return [...create, wasmill("derive create", [action.name], flags, stages)];
    }
    default:
      return [wasmill(`pipeline ${action.kind}`, [topic], condition)];
  }
}

function uploadSteps({ module, source }: Stage): string[] {
  if (source.kind === "module") return [];
  if (source.kind === "plugin") {
    return [wasmill("module push", module === source.plugin ? [] : [module], ["--builtin", source.plugin])];
  }
  const [file, script] = [module + languageOf(source).extension, scriptText(source.script)];
  let end = "EOF";
  while (script.includes(end)) end += "_";
  return [`cat > ${quote(file)} <<'${end}'\n${script}${end}`, wasmill("module push", [module, file])];
}

/** An input as the value of the flag --input. */
export function inputArgument({ topic, key }: DerivationInput): string {
  return key ? `${topic}:${key}` : topic;
}

/** A stage as the value of the flag --stage. */
export function stageArgument(stage: Stage): string {
  const { id, on_error, dead_letter_topic, limits, capabilities, routes, decode, encode, schema_id, tables } =
    stage.options;
  const list = (items: string[] | undefined) => items && (items.join("+") || "none");
  const settings = {
    id,
    on_error,
    dead_letter_topic,
    memory: limits?.memory_bytes,
    fuel: limits?.fuel_per_record,
    batch_fuel: limits?.fuel_per_batch,
    capabilities: list(capabilities),
    // "routes=none" would mean an empty list rather than the topic named "none".
    routes: routes?.join() === "none" ? "none+none" : list(routes),
    decode,
    encode,
    schema_id,
    tables: tables?.join("+"),
    keeps_keys: stage.options.keeps_keys,
    config: compact(stage.config), // must be last
  };
  const given = Object.entries(settings).filter(([, value]) => value);
  return [reference(stage), ...given.map(([key, value]) => `${key}=${String(value)}`)].join(",");
}
