import { useState, type ComponentProps } from "react";
import { useLocation } from "wouter";
import { hasStatus, request, useApi } from "../api";
import { NameInput, TopicInput } from "../topics/TopicInput";
import { Checkbox, Field, FormDialog, toast } from "../ui";
import { specOf, visibleFields, type FormField, type Values } from "./forms";
import { connectorHref, connectorURL } from "./summary";
import type { ConnectorKind } from "./types";

function SecretInput(props: ComponentProps<typeof TopicInput>) {
  const { data } = useApi<{ secrets: { name: string }[] }>("/v1/secrets", { refresh: false });
  return <NameInput {...props} names={data?.secrets.map((secret) => secret.name) ?? []} />;
}

function Setting({ field, value, onChange }: { field: FormField; value: string; onChange: (value: string) => void }) {
  const { label, hint, type, options, required, placeholder } = field;
  if (type === "flag") {
    return <Checkbox label={label} checked={value !== ""} onChange={(e) => onChange(e.target.checked ? "on" : "")} />;
  }
  const shared = { value, required, placeholder };
  return (
    <Field label={label} hint={hint}>
      {options ? (
        <select value={value} onChange={(e) => onChange(e.target.value)}>
          {options.map(([option, text]) => (
            <option key={option} value={option}>
              {text}
            </option>
          ))}
        </select>
      ) : type === "topic" ? (
        <TopicInput {...shared} onChange={onChange} />
      ) : type === "secret" ? (
        <SecretInput {...shared} onChange={onChange} />
      ) : (
        <input {...shared} type={type} onChange={(e) => onChange(e.target.value)} autoComplete="off" />
      )}
    </Field>
  );
}

export function CreateDialog({ kind, onClose }: { kind: ConnectorKind; onClose: () => void }) {
  const [, navigate] = useLocation();
  const [name, setName] = useState("");
  const [values, setValues] = useState<Values>({});

  async function create() {
    const options = { method: "PUT", json: specOf(kind, values), headers: { "If-None-Match": "*" } };
    try {
      await request(connectorURL({ kind, name }), options);
    } catch (error) {
      throw hasStatus(error, 412) ? new Error(`A ${kind} named ${name} already exists.`) : error;
    }
    toast(`Created ${kind} ${name}.`);
    navigate(connectorHref({ kind, name }));
  }

  return (
    <FormDialog title={`Create ${kind}`} action="Create" onSubmit={create} onClose={onClose}>
      <Field label="Name">
        <input required value={name} onChange={(e) => setName(e.target.value)} autoComplete="off" />
      </Field>
      {visibleFields(kind, values).map((field) => (
        <Setting
          key={field.path}
          field={field}
          value={values[field.path] ?? ""}
          onChange={(value) => setValues({ ...values, [field.path]: value })}
        />
      ))}
      <p className="muted small">
        The {kind} runs with your permissions. <code>wasmill {kind} create</code> has further settings.
      </p>
    </FormDialog>
  );
}
