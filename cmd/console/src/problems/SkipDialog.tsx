import { useState } from "react";
import { request, useApi, type Derivation, type RecordPosition, type ResourceProblem } from "../api";
import type { SinkConnector } from "../connectors/types";
import { TopicInput } from "../topics/TopicInput";
import { CodeBlock, Field, FormDialog, toast, wasmill } from "../ui";
import { resourceURL } from "./resources";

interface Props {
  problem: ResourceProblem;
  record: RecordPosition;
  deadLetter: boolean;
  onClose: () => void;
}

function effectOf(
  { problem: { kind, name, topic }, record, deadLetter }: Omit<Props, "onClose">,
  letters?: string,
): string {
  const it = `the record at offset ${record.offset} of ${record.topic ?? topic}, partition ${record.partition}`;
  if (kind === "view") return `View ${name} omits ${it}, for all readers.`;
  if (kind === "sink") {
    const outcome = letters ? `writes the record to ${letters} if possible` : "discards the record";
    return `Sink ${name} tries ${it}, once more. If that fails, it ${outcome}, and continues.`;
  }
  const outcome = deadLetter ? `writes ${it}, to a dead-letter topic` : `discards ${it}`;
  return `Derivation ${name} ${outcome}, and continues. The next record that fails pauses the derivation again.`;
}

/** Gives up the record at which a derivation, view or sink fails. */
export function SkipDialog({ onClose, ...current }: Props) {
  // The problem can move to another record while the dialog is open. The user has decided about this one.
  const [decided] = useState(current);
  const { problem, record, deadLetter } = decided;
  const { kind, name, version } = problem;
  const url = resourceURL(problem);
  const stored = useApi<Partial<Pick<Derivation, "stages"> & Pick<SinkConnector, "spec">>>(url, { refresh: false });
  const letters = (stored.data?.spec ?? stored.data?.stages?.find((s) => s.dead_letter_topic))?.dead_letter_topic;
  const [typed = letters ?? "", setTyped] = useState<string>();
  const destination = deadLetter ? typed.trim() : undefined;
  const flags = ["--partition", String(record.partition), "--offset", String(record.offset)];
  if (record.topic) flags.unshift("--topic", record.topic);
  if (deadLetter) flags.push("--dead-letter-topic", destination || "TOPIC");

  async function skip() {
    if (kind === "view") await request(`${url}/skips`, { method: "POST", json: record });
    else {
      const json = { skip: { ...record, dead_letter_topic: destination } };
      await request(url, { method: "PATCH", headers: { "If-Match": `"${version}"` }, json });
    }
    toast(`The ${kind} ${name} ${deadLetter ? "dead-letters" : "skips"} the record.`);
  }

  const verb = deadLetter ? "Dead-letter" : "Skip";
  return (
    <FormDialog
      title={`${verb} the record`}
      action={`${verb} and ${kind === "derivation" ? "resume" : "continue"}`}
      danger={!deadLetter}
      disabled={destination === ""}
      onSubmit={skip}
      onClose={onClose}
    >
      {stored.isFetched && <p>{effectOf(decided, letters)} The record stays in its topic.</p>}
      {deadLetter && (
        <Field label="Dead-letter topic" hint="An existing topic. It gets the record as the failing stage received it.">
          <TopicInput value={typed} onChange={setTyped} />
        </Field>
      )}
      <CodeBlock label="Equivalent command">
        {wasmill(`${kind === "derivation" ? "derive" : kind} skip`, [name], flags)}
      </CodeBlock>
    </FormDialog>
  );
}
