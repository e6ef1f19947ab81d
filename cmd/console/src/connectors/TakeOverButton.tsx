import { Play } from "lucide-react";
import { DialogButton } from "../access/DialogButton";
import { request, useApi, type ProblemKind } from "../api";
import { resourceURL } from "../problems/resources";
import { CodeBlock, FormDialog, Loaded, toast, wasmill } from "../ui";
import { summarize } from "./summary";
import type { Connector } from "./types";

interface Props {
  kind: ProblemKind;
  name: string;
}

function TakeOverDialog({ kind, name, onClose }: Props & { onClose: () => void }) {
  const url = resourceURL({ kind, name });
  const query = useApi<Connector>(url, { refresh: false });

  async function takeOver() {
    const { spec, version } = query.data ?? {};
    if (!spec) throw new Error(`The definition is hidden. A take-over needs describe_configs on ${kind} ${name}.`);
    await request(url, { method: "PUT", headers: { "If-Match": `"${version}"` }, json: spec });
    await request(url, { method: "PATCH", json: { paused: false } });
    toast(`Resumed ${kind} ${name} with your permissions.`);
  }

  return (
    <FormDialog
      title={`Take over ${kind} ${name}`}
      action="Take over and resume"
      disabled={!query.data}
      onSubmit={takeOver}
      onClose={onClose}
    >
      <Loaded query={query}>
        {(connector) => {
          const { topics, remote } = summarize(connector);
          return (
            <p>
              Its creator {connector.creator} was deleted or lacks a permission. From now on, the {kind} runs with your
              permissions. It connects {topics.join(", ") || "its topics"} with {remote || "a hidden address"}.
            </p>
          );
        }}
      </Loaded>
      <CodeBlock label="Equivalent command">{wasmill(`${kind} resume`, [name], ["--take-over"])}</CodeBlock>
    </FormDialog>
  );
}

/** Resumes a connector whose creator may no longer run it. The user becomes its creator. */
export function TakeOverButton({ small, ...connector }: Props & { small?: boolean }) {
  const { kind, name } = connector;
  return (
    <DialogButton
      small={small}
      needs={["alter", kind, name]}
      aria-label={`Resume ${kind} ${name}`}
      dialog={(close) => <TakeOverDialog {...connector} onClose={close} />}
    >
      <Play /> Resume
    </DialogButton>
  );
}
