import {
  errorMessage,
  path,
  request,
  stringifyJSON,
  WasmillError,
  type DerivationInput,
  type DryRunResult as ServedResult,
  type DryRunVerdict as ServedVerdict,
} from "../api";
import { withDecodedValues } from "./decode";
import { checkStages, scriptText, withConfig, type Place, type Stage, type StageError } from "./model";
import { contentsOf, inTimeOrder, timeOf, type Contents, type Sample } from "./samples";

export const verdicts = ["kept", "changed", "routed", "held", "dropped", "rejected", "failed"] as const;
export type Verdict = (typeof verdicts)[number];

/** What the stages make of one sample. */
export interface Outcome {
  sample: Sample;
  /** The records that remain in the topic. */
  own: Contents[];
  routed: { topic: string; record: Contents }[];
  rejected: boolean;
  /** A stage of a view or derivation rejected the sample or a part of it. */
  discarded: boolean;
  failed: boolean;
  /** A stage took the sample, or a part of it, into its state. */
  held: boolean;
  notes: StageError[];
  fuel: number;
}

export interface StageReport {
  module: string;
  input: number;
  output: number;
  fuel: number;
  logs: { level: string; line: string }[];
  logsOmitted: number;
  /** The broker's findings about the stage. */
  warnings: string[];
}

export interface Preview {
  outcomes: Outcome[];
  stages: StageReport[];
}

export interface PreviewInput {
  topic: string;
  place: Place;
  /** The inputs of a derivation that has several. */
  inputs?: DerivationInput[];
  /** The output topic of a derivation. */
  output?: string;
  /** The reading of a derivation that has one. Without it, the broker chooses as for a new derivation. */
  reads?: string;
  stages: Stage[];
  samples: Sample[];
}

export class PreviewError extends Error implements StageError {
  constructor(
    readonly stage: number,
    message: string,
    /** The stage itself is invalid, so the broker would also refuse to deploy it. */
    readonly invalid: boolean,
  ) {
    super(message);
  }
}

type DryRunVerdict = Omit<ServedVerdict, "outputs"> & { outputs?: (Contents & { topic: string; partition: number })[] };

type DryRunResult = Omit<ServedResult, "verdicts"> & { verdicts: DryRunVerdict[] };

const maxRecords = 2000;

export function sameRecord(a: Contents, b: Contents): boolean {
  return stringifyJSON(contentsOf(a)) === stringifyJSON(contentsOf(b));
}

export function verdictOf({ sample, own, routed, rejected, discarded, failed, held }: Outcome): Verdict {
  if (failed) return "failed";
  if (rejected || discarded) return "rejected";
  if (own.some((record) => own.length > 1 || !sameRecord(record, sample.record))) return "changed";
  if (routed.length > 0) return "routed";
  return own.length > 0 ? "kept" : held ? "held" : "dropped";
}

/**
 * Runs the stages as a series of dry runs, like `wasmill pipeline test`: each stage gets the records that the previous
 * one left in the topic. The signal takes effect between requests.
 */
export async function runPreview(input: PreviewInput, signal: AbortSignal): Promise<Preview> {
  const invalid = checkStages(input.stages);
  if (invalid) throw new PreviewError(invalid.stage, invalid.message, true);
  const outcomes = input.samples.map((sample): Outcome => ({
    sample,
    own: [sample.record],
    routed: [],
    rejected: false,
    discarded: false,
    failed: false,
    held: false,
    notes: [],
    fuel: 0,
  }));
  const remaining = () => outcomes.reduce((sum, o) => sum + o.own.length, 0);
  const reports: StageReport[] = [];
  for (const [index, stage] of input.stages.entries()) {
    if (remaining() > maxRecords) {
      throw new PreviewError(
        index,
        `This stage would get ${remaining()} records; a preview allows ${maxRecords}. Use fewer samples.`,
        false,
      );
    }
    signal.throwIfAborted();
    const batch = takeBatch(outcomes, input.inputs !== undefined);
    const result = await dryRun(input, stage, batch).catch((error: unknown) => {
      const refused = error instanceof WasmillError && /^INVALID_(MODULE|PIPELINE)$/.test(error.code);
      throw new PreviewError(index, withoutContext(errorMessage(error)), refused);
    });
    let fuel = 0;
    for (const [i, { outcome }] of batch.entries()) {
      const verdict = result.verdicts[i];
      if (!verdict) throw new PreviewError(index, "The broker returned too few verdicts.", false);
      fuel += Number(verdict.fuel ?? 0);
      apply(outcome, verdict, {
        topic: input.output ?? input.topic,
        index,
        stage,
        missing: result.missing_topics ?? [],
      });
    }
    reports.push({
      module: stage.module,
      input: batch.length,
      output: remaining(),
      fuel,
      logs: result.logs ?? [],
      logsOmitted: Number(result.logs_omitted ?? 0),
      warnings: result.warnings ?? [],
    });
  }
  return { outcomes: await withDecodedValues(outcomes), stages: reports };
}

/** Removes the names of the dry run and its only stage from the start of an error. */
function withoutContext(message: string): string {
  return message.replace(
    /^((pipeline )?dry-run of \S+: |stage 0( \(\S+\))?: |module "[^"]*": |invalid module: module: start: )+/,
    "",
  );
}

type Batch = { outcome: Outcome; record: Contents }[];

/**
 * Takes the records out of the outcomes, in time order. It is established again for each stage, because the previous
 * stage can have set the timestamps. The broker decides which partitions share their state.
 */
function takeBatch(outcomes: Outcome[], severalInputs: boolean): Batch {
  const batch = outcomes.flatMap((outcome) => outcome.own.splice(0).map((record) => ({ outcome, record })));
  if (severalInputs) return batch.sort((a, b) => timeOf(a.record) - timeOf(b.record));
  return inTimeOrder(batch, ({ outcome, record }) => [outcome.sample.partition, timeOf(record)]);
}

/** A stage as far as the reading of its derivation depends on it. */
function outline({ module, source, config, options: { on_error, dead_letter_topic, routes, tables } }: Stage): object {
  return {
    module: source.kind === "plugin" ? source.plugin : module,
    version: source.kind === "module" ? source.version : undefined,
    config: config.trim() === "" ? undefined : (JSON.parse(config) as unknown),
    ...{ on_error, dead_letter_topic, routes, tables },
  };
}

function dryRun(
  { topic, place, inputs, output, reads, stages }: PreviewInput,
  stage: Stage,
  batch: Batch,
): Promise<DryRunResult> {
  const { source } = stage;
  const { on_error, dead_letter_topic, limits, decode, encode, schema_id, tables } = stage.options;
  const [first, last] = [stage === stages[0], stage === stages.at(-1)];
  const position = first ? (last ? "only" : "first") : last ? "last" : "middle";
  const settings = { on_error, dead_letter_topic, limits, decode, encode, schema_id, tables };
  const draft = {
    script: source.kind === "script" ? scriptText(source.script) : undefined,
    language: source.kind === "script" ? source.language : undefined,
    plugin: source.kind === "plugin" ? source.plugin : undefined,
  };
  const records = batch.map(({ outcome, record }) => ({ ...record, partition: outcome.sample.partition }));
  const sources = {
    topic,
    inputs,
    record_topics: inputs && batch.map(({ outcome }) => outcome.sample.topic),
    ...(place === "derivation" && { reads, stages: stages.map(outline) }),
  };
  return request(path`/v1/modules/${stage.module}/dry-run`, {
    query: { version: source.kind === "module" ? source.version : undefined },
    headers: { "Content-Type": "application/json" },
    body: withConfig({ ...sources, place, output, position, ...settings, text: true, ...draft, records }, stage),
  });
}

function apply(
  outcome: Outcome,
  v: DryRunVerdict,
  at: { topic: string; index: number; stage: Stage; missing: string[] },
): void {
  if (outcome.rejected) return;
  const note = (message: string) => outcome.notes.push({ stage: at.index, message });
  const fail = (message: string) => {
    outcome.failed = true;
    note(message);
  };
  outcome.fuel += Number(v.fuel ?? 0);
  if (v.held) outcome.held = true;
  if (v.failed) fail(v.message ?? "The module failed.");
  else if (v.message || v.verdict === "rejected") note(`${v.message ?? "Rejected"} (code ${v.code ?? 0})`);
  if (v.verdict === "dropped" && v.message && !v.failed) outcome.discarded = true;
  if (v.verdict === "rejected") Object.assign(outcome, { rejected: true, own: [], routed: [] });
  const { routes, dead_letter_topic } = at.stage.options;
  for (const output of v.outputs ?? []) {
    const { topic } = output;
    if (topic === at.topic && output.partition < 0) {
      outcome.own.push(contentsOf(output));
      continue;
    }
    const matches = (route: string) => (route.endsWith("*") ? topic.startsWith(route.slice(0, -1)) : topic === route);
    const allowed = !routes || topic === at.topic || topic === dead_letter_topic || routes.some(matches);
    if (!allowed) fail(`Topic ${topic} is not in the stage's allowed routes.`);
    else if (at.missing.includes(topic)) fail(`Topic ${topic} does not exist. Create it before you deploy.`);
    outcome.routed.push({ topic, record: contentsOf(output) });
  }
}
