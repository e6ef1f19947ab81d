import { Pause, Play } from "lucide-react";
import { useDenied } from "../access/DialogButton";
import { errorMessage, request, useAction } from "../api";
import { Badge, Button, toast, type Tone } from "../ui";
import { connectorURL, faultOf, isStopped } from "./summary";
import { TakeOverButton } from "./TakeOverButton";
import type { Connector } from "./types";
import "./connectors.css";

const states: Record<Connector["state"], [string, Tone]> = {
  running: ["Running", "success"],
  paused: ["Paused", "warning"],
  failing: ["Failing", "danger"],
  halted: ["Halted", "danger"],
};

export function ConnectorState({ connector }: { connector: Connector }) {
  const [label, tone] = states[connector.state];
  return (
    <Badge tone={tone} title={faultOf(connector)}>
      {label}
    </Badge>
  );
}

/** Pauses a connector that runs, and resumes one that does not. */
export function PauseButton({ connector }: { connector: Connector }) {
  const { kind, name } = connector;
  const stopped = isStopped(connector);
  const denied = useDenied(["alter", kind, name]);
  const change = useAction(
    (paused: boolean) => request(connectorURL(connector), { method: "PATCH", json: { paused } }),
    (_, paused) => toast(`${paused ? "Paused" : "Resumed"} ${kind} ${name}.`),
  );
  if (stopped && connector.creator_denied) return <TakeOverButton kind={kind} name={name} />;
  const action = stopped ? "Resume" : "Pause";
  return (
    <Button
      busy={change.isPending}
      disabled={denied}
      title={denied ? `Requires alter permission on ${kind} ${name}` : undefined}
      aria-label={`${action} ${kind} ${name}`}
      onClick={() => change.mutate(!stopped, { onError: (error) => toast(errorMessage(error), "danger") })}
    >
      {stopped ? <Play /> : <Pause />} {action}
    </Button>
  );
}
