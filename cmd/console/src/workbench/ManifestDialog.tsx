import { useState } from "react";
import { path, useApi, type Topic } from "../api";
import { CodeBlock, Command, Dialog, Field, Loading, Notice } from "../ui";
import { allWritesOf, defaults, type Intent } from "./ActionDialog";
import { manifestOf, type Owner } from "./manifest";
import { nameError, reference } from "./model";

function ownerOf({ kind, topic: { name: topic }, pipeline, inputs, output }: Intent, name: string): Owner {
  const { start_from, idle_timeout_ms, hidden_rows } = pipeline ?? {};
  const paused = pipeline?.pause_reason ? undefined : pipeline?.paused; // only a user's pause is a setting
  const settings = { start_from, idle_timeout_ms, reads: pipeline?.reads_by_default ? undefined : pipeline?.reads };
  if (kind === "view") return { kind, name, topic, hidden_rows };
  const sources = inputs ? { inputs } : { topic };
  if (kind === "derive") return { kind: "derivation", name, ...sources, output, ...settings, paused };
  return { kind: "pipeline", topic, all_writes: allWritesOf(pipeline) ? undefined : false };
}

/** Shows the result of an intent as a file for `wasmill apply`. */
export default function ManifestDialog({ intent, onClose }: { intent: Intent; onClose: () => void }) {
  const { kind, topic, stages, pipeline } = intent;
  const [name, setName] = useState(defaults(intent).name);
  const creates = kind !== "activate" && !pipeline;
  const error = creates ? nameError(name) : undefined;
  const outputError = kind === "derive" ? nameError(intent.output) : undefined;
  const output = useApi<Topic | null>(path`/v1/topics/${intent.output}`, {
    optional: true,
    enabled: kind === "derive" && !outputError,
  });
  const newTopic = output.data === null ? { name: intent.output, partitions: topic.partitions } : undefined;
  const stored = new Set(stages.filter((stage) => stage.source.kind === "module").map(reference));
  return (
    <Dialog wide title="Copy as YAML" onClose={onClose}>
      <p>
        Save this as a file, and deploy it with <Command>apply -f FILE</Command>.
      </p>
      {creates && (
        <Field label={kind === "view" ? "View name" : "Derivation name"} error={error}>
          <input value={name} spellCheck={false} onChange={(e) => setName(e.target.value)} />
        </Field>
      )}
      {outputError && <Notice tone="danger">The output topic is invalid. {outputError}</Notice>}
      {output.isLoading ? (
        <Loading />
      ) : (
        !error &&
        !outputError && <CodeBlock label="YAML">{manifestOf(ownerOf(intent, name), stages, newTopic)}</CodeBlock>
      )}
      {stored.size > 0 && (
        <Notice tone="neutral">
          The file does not contain these stored modules: {[...stored].join(", ")}. <Command>export</Command> writes
          them too.
        </Notice>
      )}
    </Dialog>
  );
}
