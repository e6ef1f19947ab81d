import { useState } from "react";
import { expectUnchanged, path, request, type Topic } from "../api";
import { Field, FormDialog, Notice, toast } from "../ui";
import { changedSettings, mayDeleteRecords, readable, settingsOf } from "./settings";

export function SettingsDialog(props: { topic: Topic; onClose: () => void }) {
  // Only edits are sent, so that a concurrent change of another setting is kept.
  const [topic] = useState(props.topic);
  const [overrides, setOverrides] = useState(topic.config ?? {});
  const [partitions, setPartitions] = useState(String(topic.partitions));
  const [replication, setReplication] = useState(String(topic.replication));
  const [typed, setTyped] = useState("");

  const config = changedSettings(topic.config ?? {}, overrides);
  const changed = (text: string, current: number) => (Number(text) === current ? undefined : Number(text));
  const json = {
    partitions: changed(partitions, topic.partitions),
    replication: changed(replication, topic.replication),
    config: Object.keys(config).length > 0 ? config : undefined,
  };
  const warnings = [
    mayDeleteRecords(topic, config) && "This change can permanently delete records.",
    Number(partitions) > topic.partitions && "New partitions cannot be removed, and change the partition of keys.",
    Number(replication || Infinity) < topic.replication && "Fewer replicas tolerate fewer broker failures.",
  ].filter(Boolean);
  const unchanged = Object.values(json).every((value) => value === undefined);

  const replaced = (t: Topic) => [
    t.id,
    json.partitions && t.partitions,
    json.replication && t.replication,
    Object.keys(config).map((key) => t.config?.[key]),
  ];

  async function save() {
    const current = await request<Topic>(path`/v1/topics/${topic.name}`);
    expectUnchanged(`Topic ${topic.name}`, replaced(topic), replaced(current));
    await request(path`/v1/topics/${topic.name}`, { method: "PATCH", json });
    toast(`Saved the settings of ${topic.name}.`);
  }

  return (
    <FormDialog
      wide
      title={`Settings of ${topic.name}`}
      action="Save"
      danger={warnings.length > 0}
      disabled={unchanged || (warnings.length > 0 && typed !== topic.name)}
      onSubmit={save}
      onClose={props.onClose}
    >
      <p className="muted">An empty setting uses its default.</p>
      <div className="topic-settings">
        <Field label="Partitions" hint="Can only increase">
          <input
            type="number"
            required
            min={topic.partitions}
            value={partitions}
            onChange={(e) => setPartitions(e.target.value)}
          />
        </Field>
        <Field label="Replication factor" hint="At most the number of brokers">
          <input type="number" required min={1} value={replication} onChange={(e) => setReplication(e.target.value)} />
        </Field>
        {settingsOf(topic).map(({ key, value, overridden, description }) => (
          <Field key={key} label={key} hint={readable(key, overrides[key]) ?? description}>
            <input
              value={overrides[key] ?? ""}
              placeholder={overridden ? "Default" : value}
              spellCheck={false}
              onChange={(e) => setOverrides({ ...overrides, [key]: e.target.value })}
            />
          </Field>
        ))}
      </div>
      {warnings.length > 0 && (
        <>
          <Notice tone="warning">{warnings.join(" ")}</Notice>
          <Field label={`Type ${topic.name} to confirm`}>
            <input value={typed} onChange={(e) => setTyped(e.target.value)} autoComplete="off" />
          </Field>
        </>
      )}
    </FormDialog>
  );
}
