import { path, useApi, type ModuleVersions, type StageLimits } from "../api";
import { Checkbox, Field } from "../ui";
import { splitList } from "./ConfigForm";
import { EncodeFields } from "./EncodeFields";
import { allowsPolicy, type Place, type Policy, type Stage, type StageOptions } from "./model";

interface Props {
  stage: Stage;
  onChange: (stage: Stage) => void;
}

const policies = [
  ["", "Default"],
  ["reject", "Reject the record"],
  ["drop", "Drop the record"],
  ["skip", "Pass it on unchanged"],
  ["dead_letter", "Dead-letter it"],
  ["pause", "Pause before it"],
];

export function OptionsForm({ stage, place, proposed, onChange }: Props & { place: Place; proposed?: Policy }) {
  const { options } = stage;
  const set = (change: StageOptions) => onChange({ ...stage, options: { ...options, ...change } });
  const limit = (name: keyof StageLimits, label: string) => (
    <Field label={label}>
      <input
        inputMode="numeric"
        placeholder="Default"
        maxLength={15}
        value={String(options.limits?.[name] ?? "")}
        onChange={({ target }) =>
          /^\d*$/.test(target.value) &&
          set({ limits: { ...options.limits, [name]: Number(target.value) || undefined } })
        }
      />
    </Field>
  );
  const list = (name: "routes" | "capabilities", label: string, hint: string) => (
    <Field label={label} hint={hint}>
      <input
        placeholder="All"
        defaultValue={options[name] && (options[name].join(", ") || "none")}
        onChange={({ target }) => {
          const items = splitList(target.value);
          set({ [name]: items.length === 0 ? undefined : items.join() === "none" ? [] : items });
        }}
      />
    </Field>
  );
  const setPolicy = (policy: string) =>
    set({
      on_error: (policy as Policy) || undefined,
      dead_letter_topic: policy === "dead_letter" ? options.dead_letter_topic : undefined,
    });
  return (
    <div className="wb-form">
      {stage.source.kind === "module" ? (
        <VersionField stage={stage} version={stage.source.version} onChange={onChange} />
      ) : (
        <Field label="Module name">
          <input
            value={stage.module}
            spellCheck={false}
            onChange={(e) => onChange({ ...stage, module: e.target.value })}
          />
        </Field>
      )}
      <Field label="On error">
        <select value={options.on_error ?? ""} onChange={(e) => setPolicy(e.target.value)}>
          {policies
            .filter(([value]) => (value ? allowsPolicy(place, value) : !proposed))
            .map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
        </select>
      </Field>
      {options.on_error === "dead_letter" && (
        <Field label="Dead-letter topic">
          <input
            value={options.dead_letter_topic ?? ""}
            onChange={(e) => set({ dead_letter_topic: e.target.value || undefined })}
          />
        </Field>
      )}
      {place === "derivation" && (
        <Field label="Stage id" hint="A stage keeps its state under this id">
          <input
            placeholder="Automatic"
            spellCheck={false}
            value={options.id ?? ""}
            onChange={(e) => set({ id: e.target.value.trim() || undefined })}
          />
        </Field>
      )}
      {limit("fuel_per_record", "Fuel per record")}
      {limit("fuel_per_batch", "Fuel per batch")}
      {limit("memory_bytes", "Memory in bytes")}
      {list("routes", "Allowed routes", "Such as audit, eu-*; or none")}
      {list("capabilities", "Capabilities", "Checked only when you deploy")}
      <Field label="Lookup tables" hint="Compacted topics that the stage may read">
        <input
          placeholder="The config's table"
          spellCheck={false}
          defaultValue={options.tables?.join(", ")}
          onChange={({ target }) => {
            const names = splitList(target.value);
            set({ tables: names.length > 0 ? names : undefined });
          }}
        />
      </Field>
      <EncodeFields options={options} place={place} onChange={set} />
      <div className="wb-wide">
        <Checkbox
          label="Decode Avro, Protobuf and JSON Schema values"
          checked={Boolean(options.decode || options.encode)}
          disabled={Boolean(options.encode)}
          onChange={(e) => set({ decode: e.target.checked || undefined })}
        />
      </div>
    </div>
  );
}

function VersionField({ stage, version, onChange }: Props & { version: number }) {
  const { data } = useApi<ModuleVersions>(path`/v1/modules/${stage.module}/versions`, {
    refresh: false,
  });
  const versions = [...new Set([version, ...(data?.versions ?? []).map((m) => m.version)])].sort((a, b) => b - a);
  return (
    <Field label="Module version">
      <select
        value={version}
        onChange={(e) => onChange({ ...stage, source: { kind: "module", version: Number(e.target.value) } })}
      >
        {versions.map((v) => (
          <option key={v}>{v}</option>
        ))}
      </select>
    </Field>
  );
}
