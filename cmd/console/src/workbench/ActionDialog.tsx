import { useState, type ReactNode } from "react";
import { path, useApi, WasmillError, type DerivationInput, type Topic } from "../api";
import { Checkbox, CodeBlock, ConfirmDialog, Field, FormDialog, Notice } from "../ui";
import { urlOf, type Action } from "./action";
import { commandOf } from "./command";
import { nameError, type Pipeline, type Stage } from "./model";
import type { Outcome } from "./preview";
import { rollbackObstacle, RollbackTarget, useRollbackTarget } from "./RollbackTarget";
import { losesAll, SampleLosses } from "./SampleLosses";
import { Warnings } from "./Warnings";

const texts = {
  shadow: [
    "Start shadow",
    "The stages run on copies of new records, and their results are compared with the active pipeline. Stored records do not change.",
  ],
  canary: ["Start canary", "The stages replace the active pipeline for a share of the keys. Their output is stored."],
  activate: ["Activate", "The stages become the write pipeline for all new records. Stored records do not change."],
  view: ["Save view", "Consumers read the view like a topic. The stages run on each fetch, and nothing is stored."],
  derive: [
    "Save derivation",
    "The broker continuously runs the source's records through the stages into another topic.",
  ],
  promote: ["Promote", "The candidate becomes the write pipeline for all new records."],
  rollback: ["Roll back", "A rollback applies to new records. Stored records do not change."],
  delete: ["Delete pipeline", "New records will be stored as they are produced, without any transform."],
} as const;

/** A requested action, with the state that the user saw when requesting it. */
export interface Intent {
  kind: keyof typeof texts;
  topic: Topic;
  stages: Stage[];
  /** The inputs of a derivation that has several. The first is `topic`. */
  inputs?: DerivationInput[];
  /** The output topic of a derivation. */
  output: string;
  /** The pipeline, view or derivation that the action changes; null if the action creates it. */
  pipeline: Pipeline | null;
}

/** A new write pipeline applies to all writers. */
export const allWritesOf = (pipeline: Pipeline | null) => !pipeline || pipeline.all_writes === true;

export function defaults({ topic, pipeline, kind, output }: Intent) {
  const name = pipeline?.name ?? `${topic.name}-${kind === "view" ? "view" : "derived"}`;
  const percent = String(pipeline?.candidate?.percent ?? 10);
  return {
    name,
    output,
    outputExists: pipeline?.output !== undefined,
    startFrom: pipeline?.start_from ?? "earliest",
    hiddenRows: pipeline?.hidden_rows ?? "",
    percent,
    allWrites: allWritesOf(pipeline),
  };
}

export function actionOf(intent: Intent, settings = defaults(intent)): Action {
  const { kind, stages, pipeline } = intent;
  const version = pipeline?.version ?? 0;
  const { name, output, startFrom, allWrites } = settings;
  const topic = intent.topic.name;
  switch (kind) {
    case "shadow":
    case "canary": {
      const percent = kind === "canary" ? Number(settings.percent) : undefined;
      return { kind: "try", topic, stages, version, active: pipeline?.stages ?? [], percent };
    }
    case "activate":
      return {
        kind,
        topic,
        stages,
        version,
        allWrites: allWrites === allWritesOf(pipeline) ? undefined : allWrites,
      };
    case "view":
      return { kind, topic, stages, version, name, hiddenRows: settings.hiddenRows || undefined };
    case "derive":
      return {
        kind,
        topic,
        stages,
        version,
        name,
        inputs: intent.inputs,
        output,
        startFrom,
        createOutput: settings.outputExists ? 0 : intent.topic.partitions,
      };
    default:
      return { kind, topic, version };
  }
}

interface Props {
  intent: Intent;
  /** Why the stages cannot be deployed yet. */
  obstacle?: ReactNode;
  /** The findings of the preview. They do not prevent the action. */
  warnings: string[];
  outcomes: Outcome[];
  onOutputChange: (output: string) => void;
  onSubmit: (action: Action) => Promise<unknown>;
  onClose: () => void;
}

export function ActionDialog({ intent, obstacle, warnings, outcomes, onOutputChange, onSubmit, onClose }: Props) {
  const { kind, topic, pipeline } = intent;
  const [settings, setSettings] = useState(() => defaults(intent));
  const set = (change: Partial<typeof settings>) => {
    setSettings({ ...settings, ...change });
    if (change.output !== undefined) onOutputChange(change.output);
  };
  const named = kind === "view" || kind === "derive";
  const place = kind === "view" ? "view" : "derivation";
  const namesake = useApi<object | null>(urlOf(place, settings.name), {
    optional: true,
    enabled: named && !pipeline && !nameError(settings.name),
    refresh: false,
  });
  const taken = !pipeline && namesake.isFetchedAfterMount && namesake.data;
  const errors = {
    name: !named ? undefined : taken ? `A ${place} with this name exists. Choose another.` : nameError(settings.name),
    output: kind === "derive" ? nameError(settings.output) : undefined,
    percent:
      kind === "canary" && !/^([1-9]\d?|100)$/.test(settings.percent)
        ? "Enter a whole number from 1 to 100."
        : undefined,
  };
  const invalid = Object.values(errors).some(Boolean);
  const output = useApi<Topic | null>(path`/v1/topics/${settings.output}`, {
    optional: true,
    enabled: kind === "derive" && !errors.output,
  });
  /** Undefined until the broker has refused the action because of records in state. */
  const [allowMixed, setAllowMixed] = useState<boolean>();
  const [lossAccepted, setLossAccepted] = useState(false);
  const action = { ...actionOf(intent, { ...settings, outputExists: output.data !== null }), allowMixed };
  const deploys = "stages" in action;
  // A record that the write pipeline discards is never stored, whereas a view or derivation can read it again.
  const risksLoss = (kind === "activate" || kind === "canary") && !obstacle && losesAll(outcomes);
  async function submit() {
    try {
      await onSubmit(action);
    } catch (error) {
      if (error instanceof WasmillError && error.code === "DEPLOYMENT_BLOCKED") setAllowMixed(false);
      throw error;
    }
  }
  const rollsBack = kind === "rollback";
  const target = useRollbackTarget(topic.name, rollsBack);
  const text = (name: keyof typeof errors, label: string, hint?: string) => (
    <Field label={label} error={errors[name]} hint={hint}>
      <input value={settings[name]} spellCheck={false} onChange={(e) => set({ [name]: e.target.value })} />
    </Field>
  );
  const [label, description] = texts[kind];
  const content = (
    <>
      <p>{description}</p>
      {rollsBack && <RollbackTarget query={target} version={action.version} />}
      {kind === "canary" && text("percent", "Percent of keys")}
      {named && !pipeline && text("name", kind === "view" ? "View name" : "Derivation name")}
      {kind === "view" && topic.effective_config["cleanup.policy"]?.includes("compact") && (
        <Field label="Hidden rows" hint="Required if the stages can hide a row.">
          <select value={settings.hiddenRows} onChange={(e) => set({ hiddenRows: e.target.value })}>
            {!pipeline?.hidden_rows && <option value="">Not chosen</option>}
            <option value="tombstone">Send tombstones, which reveal the keys</option>
            <option value="omit">Omit them, so that readers keep stale rows</option>
          </select>
        </Field>
      )}
      {kind === "derive" && !pipeline && (
        <div className="columns">
          {text(
            "output",
            "Output topic",
            output.data === null ? "This topic does not exist and will be created." : undefined,
          )}
          <Field label="Start from">
            <select value={settings.startFrom} onChange={(e) => set({ startFrom: e.target.value })}>
              <option value="earliest">The earliest record</option>
              <option value="latest">New records only</option>
            </select>
          </Field>
        </div>
      )}
      {kind === "activate" && (
        <Checkbox
          label="Also process records that are routed, derived or dead-lettered to this topic (all writes)"
          checked={settings.allWrites}
          onChange={(e) => set({ allWrites: e.target.checked })}
        />
      )}
      {deploys && !named && pipeline?.candidate && <Notice tone="warning">This replaces the current candidate.</Notice>}
      {deploys && (obstacle || <Warnings title="The preview has warnings" warnings={warnings} />)}
      {deploys && !obstacle && <SampleLosses outcomes={outcomes} />}
      {risksLoss && (
        <Checkbox
          label="Deploy although no sample passes"
          checked={lossAccepted}
          onChange={(e) => setLossAccepted(e.target.checked)}
        />
      )}
      {allowMixed !== undefined && (
        <Checkbox
          label="Allow mixed flows: records in state pass some old and some new stages, and can miss a mask"
          checked={allowMixed}
          onChange={(e) => setAllowMixed(e.target.checked)}
        />
      )}
      {!invalid && (
        <div className="field">
          <h3>Equivalent command</h3>
          <CodeBlock label="Equivalent command">{commandOf(action)}</CodeBlock>
        </div>
      )}
    </>
  );
  const blocked = deploys ? obstacle : rollsBack && rollbackObstacle(target, action.version);
  const disabled = invalid || Boolean(blocked) || (risksLoss && !lossAccepted) || output.isLoading || target.isLoading;
  const form = {
    title: `${label}: ${pipeline?.name ?? topic.name}`,
    action: label,
    wide: deploys || rollsBack,
    disabled,
    onClose,
    onSubmit: submit,
  };
  return kind === "delete" ? (
    <ConfirmDialog name={topic.name} {...form}>
      {content}
    </ConfirmDialog>
  ) : (
    <FormDialog {...form} danger={risksLoss || allowMixed}>
      {content}
    </FormDialog>
  );
}
