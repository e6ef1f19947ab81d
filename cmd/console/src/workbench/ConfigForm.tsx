import { Plus, X } from "lucide-react";
import { useState } from "react";
import { TableInput } from "../tables/TableInput";
import { Button, Checkbox, Field, Notice } from "../ui";
import { fits, type FormField } from "./forms";
import { members, objectOf, pretty, syntaxError } from "./jsontext";

export function isObjectText(config: string): boolean {
  return config.trim() === "" || (config.trim().startsWith("{") && !syntaxError(config));
}

export function splitList(text: string): string[] {
  return text
    .split(",")
    .map((item) => item.trim())
    .filter(Boolean);
}

interface FormProps {
  fields: FormField[];
  initial: string;
  onChange: (config: string) => void;
}

/** Edits the members of a configuration that have a field, and leaves the others unchanged. */
export function ConfigForm({ fields, initial, onChange }: FormProps) {
  const [original] = useState(() => (isObjectText(initial) ? new Map(members(initial)) : undefined));
  const [values, setValues] = useState(original);
  if (!original || !values)
    return <Notice tone="warning">The configuration is not a JSON object. Correct it in the JSON tab.</Notice>;
  const set = (name: string, json: string | undefined) => {
    const next = new Map(values);
    if (json === undefined) next.delete(name);
    else next.set(name, json);
    setValues(next);
    onChange(objectOf([...next]));
  };
  const others = [...values.keys()].filter((name) => !fields.some((field) => field.name === name));
  return (
    <>
      <div className="wb-form">
        {fields.map((field) => {
          const json = original.get(field.name);
          const shown: FormField = json === undefined || fits(field, json) ? field : { ...field, type: "json" };
          const wide =
            ["json", "pairs", "set"].includes(shown.type) || (shown.type === "text" && field.name === "keep");
          return (
            <div key={field.name} className={wide ? "wb-wide" : undefined}>
              <Input field={shown} initial={json} onChange={(value) => set(field.name, value)} />
            </div>
          );
        })}
      </div>
      {others.length > 0 && <p className="muted small">Also set in the JSON tab: {others.join(", ")}</p>}
    </>
  );
}

interface InputProps<F = FormField> {
  field: F;
  /** JSON text; undefined if the member is absent. */
  initial: string | undefined;
  onChange: (json: string | undefined) => void;
}

function Input({ field, initial, onChange }: InputProps) {
  const value: unknown = initial === undefined ? undefined : JSON.parse(initial);
  const text = (shown: string, toJSON: (text: string) => string) => (
    <Field label={field.label}>
      <input
        className="mono"
        spellCheck={false}
        placeholder={field.hint}
        defaultValue={shown}
        onChange={({ target }) => onChange(target.value === "" ? undefined : toJSON(target.value))}
      />
    </Field>
  );
  switch (field.type) {
    case "text":
      return text(String(value ?? ""), JSON.stringify);
    case "table":
      return (
        <Field label={field.label}>
          <TableInput
            placeholder={field.hint}
            initial={String(value ?? "")}
            onChange={(name) => onChange(name ? JSON.stringify(name) : undefined)}
          />
        </Field>
      );
    case "number":
      return text(initial ?? "", (digits) => digits.trim() || "null");
    case "list":
      return text(((value ?? []) as string[]).join(", "), (items) => JSON.stringify(splitList(items)));
    case "flag":
      return (
        <Checkbox
          label={field.label}
          defaultChecked={value === true}
          onChange={(e) => onChange(String(e.target.checked))}
        />
      );
    case "choice":
      return (
        <Field label={field.label}>
          <select
            defaultValue={String(value ?? "")}
            onChange={(e) => onChange(e.target.value ? JSON.stringify(e.target.value) : undefined)}
          >
            <option value="">Default</option>
            {field.choices.map((choice) => (
              <option key={choice}>{choice}</option>
            ))}
          </select>
        </Field>
      );
    case "set":
      return <Choices field={field} initial={initial} onChange={onChange} />;
    case "pairs":
      return <Pairs field={field} initial={initial} onChange={onChange} />;
    case "json":
      return (
        <Field label={field.label}>
          <textarea
            rows={6}
            spellCheck={false}
            defaultValue={pretty(initial ?? "")}
            onChange={(e) => onChange(e.target.value.trim() || undefined)}
          />
        </Field>
      );
  }
}

function Choices({ field, initial, onChange }: InputProps<FormField & { choices: string[] }>) {
  const [chosen, setChosen] = useState(JSON.parse(initial ?? "[]") as string[]);
  function toggle(choice: string) {
    const next = field.choices.filter((other) => chosen.includes(other) !== (other === choice));
    setChosen(next);
    onChange(next.length > 0 ? JSON.stringify(next) : undefined);
  }
  return (
    <fieldset>
      <legend>{field.label}</legend>
      <div className="row wb-choices">
        {field.choices.map((choice) => (
          <Checkbox key={choice} label={choice} checked={chosen.includes(choice)} onChange={() => toggle(choice)} />
        ))}
      </div>
    </fieldset>
  );
}

type Pair = [string, string];

function Pairs({ field, initial, onChange }: InputProps<FormField & { type: "pairs" }>) {
  const { keys, columns } = field;
  const [rows, setRows] = useState((): Pair[] => {
    if (initial === undefined) return [];
    if (!keys) return members(initial).map(([key, value]) => [key, JSON.parse(value) as string]);
    return (JSON.parse(initial) as Record<string, string>[]).map((row) => [row[keys[0]] ?? "", row[keys[1]] ?? ""]);
  });
  function update(next: Pair[]) {
    setRows(next);
    const filled = next.filter(([a, b]) => a !== "" || b !== "");
    if (filled.length === 0) onChange(undefined);
    else if (keys) onChange(JSON.stringify(filled.map(([a, b]) => ({ [keys[0]]: a, [keys[1]]: b }))));
    else onChange(objectOf(filled.map(([a, b]) => [a, JSON.stringify(b)])));
  }
  return (
    <fieldset>
      <legend>{field.label}</legend>
      {rows.map((row, i) => (
        <div key={i} className={columns[1] === "Expression" ? "wb-pair wb-expression" : "wb-pair"}>
          {columns.map((column, c) => (
            <input
              key={column}
              className="mono"
              spellCheck={false}
              aria-label={`${column} ${i + 1}`}
              placeholder={column}
              value={row[c]}
              onChange={(e) => update(rows.with(i, row.with(c, e.target.value) as Pair))}
            />
          ))}
          <Button small variant="ghost" aria-label={`Remove row ${i + 1}`} onClick={() => update(rows.toSpliced(i, 1))}>
            <X />
          </Button>
        </div>
      ))}
      <Button small onClick={() => update([...rows, ["", ""]])}>
        <Plus /> Add row
      </Button>
    </fieldset>
  );
}
