import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { path, request, type Group, type GroupOffsets, type GroupPartition, type GroupReset } from "../api";
import { Badge, ConfirmDialog, Field, formatInt, Loaded, Notice, plural, Table, toast } from "../ui";
import { previewReset, type Target } from "./preview";

const maxOffset = 2n ** 63n - 1n;

/** The position to reset to, or undefined while the input is incomplete or invalid. */
function position(mode: string, offset: string, time: string): string | undefined {
  if (mode === "offset") return /^\d+$/.test(offset) && BigInt(offset) <= maxOffset ? offset : undefined;
  if (mode === "time") return Number.isNaN(Date.parse(time)) ? undefined : new Date(time).toISOString();
  return mode;
}

function Preview({ targets, current }: { targets: Target[]; current: GroupPartition[] }) {
  const committed = new Map(current.filter((p) => p.offset >= 0).map((p) => [p.partition, BigInt(p.offset)]));
  function effect({ partition, offset }: Target) {
    const before = committed.get(partition);
    if (before === undefined) return "First commit";
    if (offset === before) return "No change";
    return offset < before ? (
      <Badge tone="accent">Rewinds {plural(before - offset, "offset")}</Badge>
    ) : (
      <Badge tone="warning">Skips {plural(offset - before, "offset")}</Badge>
    );
  }
  return (
    <Table
      label="Preview"
      rows={targets}
      rowKey={(t) => t.partition}
      maxHeight="290px"
      columns={[
        { header: "Partition", cell: (t) => t.partition, width: "90px" },
        { header: "Effect", cell: effect },
        { header: "Current offset", cell: (t) => formatInt(committed.get(t.partition)), numeric: true },
        { header: "New offset", cell: (t) => formatInt(t.offset), numeric: true },
        { header: "New lag", cell: (t) => formatInt(t.lag), numeric: true },
      ]}
    />
  );
}

export function ResetDialog({ group, onClose }: { group: Group; onClose: () => void }) {
  const topics = [...new Set(group.partitions?.map((p) => p.topic))];
  const [topic, setTopic] = useState(topics[0] ?? "");
  const [partition, setPartition] = useState("");
  const [mode, setMode] = useState("earliest");
  const [offset, setOffset] = useState("");
  const [time, setTime] = useState("");

  const current = group.partitions?.filter((p) => p.topic === topic) ?? [];
  const to = position(mode, offset, time);
  const reset: GroupReset = { topic, partitions: partition ? [Number(partition)] : undefined, to: to ?? "" };
  const preview = useQuery({
    queryKey: ["reset preview", reset],
    queryFn: ({ signal }) => previewReset(reset, signal),
    enabled: to !== undefined,
    gcTime: 0,
  });

  async function apply() {
    const { offsets } = await request<GroupOffsets>(path`/v1/groups/${group.group}/reset`, { json: reset });
    toast(`Reset ${plural(offsets.length, "partition")} of ${topic}.`);
  }

  return (
    <ConfirmDialog
      wide
      title="Reset offsets"
      action="Reset"
      name={group.group}
      disabled={!preview.isSuccess}
      onSubmit={apply}
      onClose={onClose}
    >
      <div className="row">
        <Field label="Topic">
          <select
            value={topic}
            onChange={(e) => {
              setTopic(e.target.value);
              setPartition("");
            }}
          >
            {topics.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </Field>
        <Field label="Partition">
          <select value={partition} onChange={(e) => setPartition(e.target.value)}>
            <option value="">All</option>
            {current.map((p) => (
              <option key={p.partition}>{p.partition}</option>
            ))}
          </select>
        </Field>
        <Field label="Reset to">
          <select value={mode} onChange={(e) => setMode(e.target.value)}>
            <option value="earliest">Earliest</option>
            <option value="latest">Latest</option>
            <option value="time">A time</option>
            <option value="offset">An offset</option>
          </select>
        </Field>
        {mode === "offset" && (
          <Field label="Offset">
            <input inputMode="numeric" value={offset} onChange={(e) => setOffset(e.target.value)} />
          </Field>
        )}
        {mode === "time" && (
          <Field label="Local time">
            <input type="datetime-local" step={1} value={time} onChange={(e) => setTime(e.target.value)} />
          </Field>
        )}
      </div>
      {to === undefined ? (
        <Notice tone="neutral">
          {mode === "time" ? "Enter a date and time." : "Enter an offset: an integer from 0 to 2^63 − 1."}
        </Notice>
      ) : (
        <Loaded query={preview}>{(targets) => <Preview targets={targets} current={current} />}</Loaded>
      )}
      {mode === "latest" && <p className="muted">Records written after this preview are skipped too.</p>}
      {group.member_count > 0 && (
        <Notice tone="warning">
          The group is active. HTTP consumers continue at the new offsets. Kafka consumers must be stopped first.
        </Notice>
      )}
    </ConfirmDialog>
  );
}
