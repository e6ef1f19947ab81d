import { useState } from "react";
import { DialogButton } from "../access/DialogButton";
import { expectUnchanged, hasStatus, path, request, useApi } from "../api";
import { ErrorNotice, Field, FormDialog, toast } from "../ui";

const levels: Record<string, string> = {
  BACKWARD: "A new schema can read data written with the previous version.",
  BACKWARD_TRANSITIVE: "A new schema can read data written with any earlier version.",
  FORWARD: "The previous version can read data written with a new schema.",
  FORWARD_TRANSITIVE: "Every earlier version can read data written with a new schema.",
  FULL: "Backward and forward compatible with the previous version.",
  FULL_TRANSITIVE: "Backward and forward compatible with every earlier version.",
  NONE: "New schemas are not checked.",
};

type Config = { compatibilityLevel: string };

/** current is empty for a subject that uses the global level. */
function LevelDialog({ url, current, onClose }: { url: string; current: string; onClose: () => void }) {
  const [opened] = useState(current);
  const [level, setLevel] = useState(current);
  async function save() {
    const stored = await request<Config>(url).catch((error: unknown) =>
      hasStatus(error, 404) ? null : Promise.reject(error),
    );
    expectUnchanged("The compatibility level", opened, stored?.compatibilityLevel ?? "");
    await request(url, level ? { method: "PUT", json: { compatibility: level } } : { method: "DELETE" });
    toast("Saved the compatibility level.");
  }
  return (
    <FormDialog title="Compatibility" action="Save" disabled={level === current} onSubmit={save} onClose={onClose}>
      <Field label="Level" hint={levels[level]}>
        <select value={level} onChange={(e) => setLevel(e.target.value)}>
          {url !== "/config" && <option value="">Use the global level</option>}
          {Object.keys(levels).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </Field>
    </FormDialog>
  );
}

/** Shows and changes the compatibility level of a subject, or the global level. */
export function Compatibility({ subject }: { subject?: string }) {
  const url = subject === undefined ? "/config" : path`/config/${subject}`;
  const own = useApi<Config | null>(url, { optional: true });
  const effective = useApi<Config>(url, { query: { defaultToGlobal: true } });
  if (own.data === undefined || !effective.data) return <ErrorNotice error={own.error ?? effective.error} />;
  const current = own.data?.compatibilityLevel ?? "";
  return (
    <DialogButton
      needs={subject === undefined ? ["alter", "cluster"] : undefined}
      dialog={(close) => <LevelDialog url={url} current={current} onClose={close} />}
    >
      Compatibility: {effective.data.compatibilityLevel}
      {own.data === null && " (global)"}
    </DialogButton>
  );
}
