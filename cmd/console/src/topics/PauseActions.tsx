import { MailX, Play, SkipForward } from "lucide-react";
import { useState } from "react";
import { DialogButton, useDenied } from "../access/DialogButton";
import { errorMessage, path, request, useAction, type Derivation, type RecordPosition } from "../api";
import { Button, CodeBlock, Field, FormDialog, toast, wasmill } from "../ui";
import { TopicInput } from "./TopicInput";

export function ResumeButton({ name }: { name: string }) {
  const denied = useDenied(["alter", "derivation", name]);
  const resume = useAction(
    () => request(path`/v1/derivations/${name}`, { method: "PATCH", json: { paused: false } }),
    () => toast(`Resumed derivation ${name}.`),
  );
  return (
    <>
      <Button
        small
        busy={resume.isPending}
        disabled={denied}
        title={denied ? `Requires alter permission on derivation ${name}` : undefined}
        aria-label={`Resume derivation ${name}`}
        onClick={() => resume.mutate()}
      >
        <Play /> Resume
      </Button>
      {resume.error && <span className="account-reason">{errorMessage(resume.error)}</span>}
    </>
  );
}

interface SkipProps {
  derivation: Derivation;
  record: RecordPosition;
  deadLetter?: boolean;
  onClose: () => void;
}

function SkipDialog({ deadLetter, onClose, ...current }: SkipProps) {
  // The derivation can pause at another record while the dialog is open. The user has decided about this one.
  const [{ derivation, record }] = useState(current);
  const { name, version, stages } = derivation;
  const topic = record.topic ?? derivation.topic;
  const [typed, setTyped] = useState(stages?.find((stage) => stage.dead_letter_topic)?.dead_letter_topic ?? "");
  const destination = deadLetter ? typed.trim() : undefined;
  const flags = ["--partition", String(record.partition), "--offset", String(record.offset)];
  if (record.topic) flags.unshift("--topic", record.topic);
  if (deadLetter) flags.push("--dead-letter-topic", destination || "TOPIC");

  async function skip() {
    await request(path`/v1/derivations/${name}`, {
      method: "PATCH",
      headers: { "If-Match": `"${version}"` },
      json: { skip: { ...record, dead_letter_topic: destination } },
    });
    toast(`Resumed derivation ${name}. It ${deadLetter ? "dead-letters" : "skips"} the record.`);
  }

  return (
    <FormDialog
      title={deadLetter ? "Dead-letter the record" : "Skip the record"}
      action={deadLetter ? "Dead-letter and resume" : "Skip and resume"}
      danger={!deadLetter}
      disabled={destination === ""}
      onSubmit={skip}
      onClose={onClose}
    >
      <p>
        Derivation {name} {deadLetter ? "writes" : "discards"} the record at offset {String(record.offset)} of {topic},
        partition {record.partition}
        {deadLetter && ", to a dead-letter topic"}, and continues. The record stays in {topic}. The next record that
        fails pauses the derivation again.
      </p>
      {deadLetter && (
        <Field label="Dead-letter topic" hint="An existing topic. It gets the record as the failing stage received it.">
          <TopicInput value={typed} onChange={setTyped} />
        </Field>
      )}
      <CodeBlock label="Equivalent command">{wasmill("derive skip", [name], flags)}</CodeBlock>
    </FormDialog>
  );
}

/** The ways to continue a derivation that has paused itself. */
export function PauseActions({ derivation }: { derivation: Derivation }) {
  const { name, paused_record: record } = derivation;
  return (
    <div className="row problem-actions">
      {record && (
        <>
          <DialogButton
            small
            needs={["alter", "derivation", name]}
            aria-label={`Dead-letter the record of derivation ${name}`}
            dialog={(close) => <SkipDialog deadLetter derivation={derivation} record={record} onClose={close} />}
          >
            <MailX /> Dead-letter
          </DialogButton>
          <DialogButton
            small
            needs={["alter", "derivation", name]}
            aria-label={`Skip the record of derivation ${name}`}
            dialog={(close) => <SkipDialog derivation={derivation} record={record} onClose={close} />}
          >
            <SkipForward /> Skip
          </DialogButton>
        </>
      )}
      <ResumeButton name={name} />
    </div>
  );
}
