import { Hammer, X } from "lucide-react";
import { DialogButton } from "../access/DialogButton";
import { request, type Derivation } from "../api";
import { resourceURL } from "../problems/resources";
import { CodeBlock, formatInt, FormDialog, toast, wasmill } from "../ui";

interface Props {
  derivation: Derivation;
}

/** The phase of a rebuild in progress, and how far it has read. */
export function RebuildProgress({ derivation: { name, rebuild } }: Props) {
  if (!rebuild) return null;
  const processed = Number(rebuild.processed);
  const total = processed + Number(rebuild.lag);
  return (
    <div className="small muted">
      <progress aria-label={`Rebuild of ${name}`} value={processed} max={total || 1} />
      <div>
        Rebuild: {rebuild.paused ? "paused" : rebuild.phase}, {formatInt(processed)} of {formatInt(total)}
      </div>
    </div>
  );
}

function StartDialog({ derivation: { name, version }, onClose }: Props & { onClose: () => void }) {
  async function start() {
    const url = `${resourceURL({ kind: "derivation", name })}/rebuild`;
    await request(url, { method: "POST", headers: { "If-Match": `"${version}"` }, json: {} });
    toast(`Started the rebuild of derivation ${name}.`);
  }
  return (
    <FormDialog title="Rebuild derivation" action="Rebuild" onSubmit={start} onClose={onClose}>
      <p>
        Derivation {name} is computed again from the start of its source, while the current version keeps running. A
        table then gets only the rows that differ, and events continue. Derivations that depend on its results may be
        rebuilt too.
      </p>
      <CodeBlock label="Equivalent command">{wasmill("derive rebuild", [name])}</CodeBlock>
    </FormDialog>
  );
}

function CancelDialog({ derivation: { name, rebuild }, onClose }: Props & { onClose: () => void }) {
  async function cancel() {
    await request(`${resourceURL({ kind: "derivation", name })}/rebuild`, { method: "DELETE" });
    toast(`Canceled the rebuild of derivation ${name}.`);
  }
  return (
    <FormDialog title="Cancel the rebuild" action="Keep the old version" danger onSubmit={cancel} onClose={onClose}>
      <p>
        The new version of derivation {name} is deleted.{" "}
        {rebuild?.frozen
          ? "The old version pauses, because the steps around it expect the new stages."
          : "The old version continues."}
      </p>
    </FormDialog>
  );
}

/** Starts a rebuild, or cancels the one in progress. An open dialog closes when that changes. */
export function RebuildButton({ derivation }: Props) {
  const { name, rebuild } = derivation;
  const Dialog = rebuild ? CancelDialog : StartDialog;
  return (
    <DialogButton
      key={rebuild?.id}
      small
      variant="ghost"
      disabled={rebuild?.phase === "writing"}
      title={rebuild ? "Cancel the rebuild" : "Rebuild"}
      aria-label={`${rebuild ? "Cancel the rebuild of" : "Rebuild"} ${name}`}
      dialog={(close) => <Dialog derivation={derivation} onClose={close} />}
    >
      {rebuild ? <X /> : <Hammer />}
    </DialogButton>
  );
}
