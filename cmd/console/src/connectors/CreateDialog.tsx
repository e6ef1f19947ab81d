import { useState } from "react";
import { useLocation } from "wouter";
import { hasStatus, request, type ConnectorKind } from "../api";
import { Field, FormDialog, toast } from "../ui";
import { specOf, type Values } from "./forms";
import { submitWithSecrets } from "./secrets";
import { SettingFields } from "./SettingFields";
import { settings } from "./settings.gen";
import { connectorHref, connectorURL } from "./summary";

export function CreateDialog({ kind, onClose }: { kind: ConnectorKind; onClose: () => void }) {
  const [, navigate] = useLocation();
  const [name, setName] = useState("");
  const [values, setValues] = useState<Values>({});

  async function put(json: object) {
    try {
      await request(connectorURL({ kind, name }), { method: "PUT", json, headers: { "If-None-Match": "*" } });
    } catch (error) {
      throw hasStatus(error, 412) ? new Error(`A ${kind} named ${name} already exists.`) : error;
    }
  }

  async function create() {
    const secrets = await submitWithSecrets(`${kind}-${name}`, (names) => specOf(settings[kind], values, names), put);
    toast(`Created ${kind} ${name}${secrets.map((secret) => ` and secret ${secret}`).join("")}.`);
    navigate(connectorHref({ kind, name }));
  }

  return (
    <FormDialog title={`Create ${kind}`} action="Create" onSubmit={create} onClose={onClose}>
      <Field label="Name">
        <input required value={name} onChange={(e) => setName(e.target.value)} autoComplete="off" />
      </Field>
      <SettingFields
        settings={settings[kind]}
        values={values}
        onChange={(path, value) => setValues({ ...values, [path]: value })}
      />
      <p className="muted small">The {kind} runs with your permissions.</p>
    </FormDialog>
  );
}
