import { Check, MailX, Play, SkipForward } from "lucide-react";
import { DialogButton, useDenied, type Permission } from "../access/DialogButton";
import { errorMessage, request, useAction, type ProblemAction, type ResourceProblem } from "../api";
import { MaintenanceButton } from "../cluster/MaintenanceButton";
import { TakeOverButton } from "../connectors/TakeOverButton";
import { Button, FormDialog, toast } from "../ui";
import { resourceURL } from "./resources";
import { SkipDialog } from "./SkipDialog";

interface Props {
  problem: ResourceProblem;
}

const alter = ({ kind, name }: ResourceProblem): Permission => ["alter", kind, name];

function ResumeButton({ problem }: Props) {
  const { kind, name } = problem;
  const denied = useDenied(alter(problem));
  const resume = useAction(
    () => request(resourceURL(problem), { method: "PATCH", json: { paused: false } }),
    () => toast(`Resumed ${kind} ${name}.`),
  );
  return (
    <Button
      small
      busy={resume.isPending}
      disabled={denied}
      title={denied ? `Requires alter permission on ${kind} ${name}` : undefined}
      aria-label={`Resume ${kind} ${name}`}
      onClick={() => resume.mutate(undefined, { onError: (error) => toast(errorMessage(error), "danger") })}
    >
      <Play /> Resume
    </Button>
  );
}

function SkipButton({ problem, deadLetter }: Props & { deadLetter: boolean }) {
  const { kind, name, record } = problem;
  if (!record) return null;
  const label = deadLetter ? "Dead-letter" : "Skip";
  return (
    <DialogButton
      small
      needs={alter(problem)}
      aria-label={`${label} the record of ${kind} ${name}`}
      dialog={(close) => <SkipDialog problem={problem} record={record} deadLetter={deadLetter} onClose={close} />}
    >
      {deadLetter ? <MailX /> : <SkipForward />} {label}
    </DialogButton>
  );
}

function AcknowledgeButton({ problem }: Props) {
  const { kind, name } = problem;
  const acknowledge = () =>
    kind === "derivation"
      ? request(resourceURL(problem), { method: "PATCH", json: { paused: false } })
      : request(`${resourceURL(problem)}/acknowledge`, { method: "POST" });
  return (
    <DialogButton
      small
      needs={alter(problem)}
      aria-label={`Accept the loss of ${kind} ${name}`}
      dialog={(close) => (
        <FormDialog title="Accept the loss" action="Accept" onSubmit={acknowledge} onClose={close}>
          <p>
            The records that {kind} {name} has discarded are no longer reported as a problem. Its account still counts
            them.
          </p>
        </FormDialog>
      )}
    >
      <Check /> Accept the loss
    </DialogButton>
  );
}

function Action({ problem, action }: Props & { action: ProblemAction }) {
  switch (action) {
    case "resume":
      return <ResumeButton problem={problem} />;
    case "skip":
    case "dead_letter":
      return <SkipButton problem={problem} deadLetter={action === "dead_letter"} />;
    case "acknowledge":
      return <AcknowledgeButton problem={problem} />;
    case "take_over":
      return <TakeOverButton small kind={problem.kind} name={problem.name} />;
    case "maintenance":
      return <MaintenanceButton id={problem.name} />;
  }
}

/** The actions that the broker offers for a problem. */
export function ProblemActions({ problem }: Props) {
  if (!problem.actions?.length) return null;
  return (
    <div className="row problem-actions">
      {problem.actions.map((action) => (
        <Action key={action} problem={problem} action={action} />
      ))}
    </div>
  );
}
