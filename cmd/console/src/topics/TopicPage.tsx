import { Settings, Trash2, Workflow } from "lucide-react";
import { Link, useLocation } from "wouter";
import { DialogButton, useDenied } from "../access/DialogButton";
import { path, request, useApi, type Topic } from "../api";
import { connectorHref } from "../connectors/summary";
import {
  Badge,
  ConfirmDialog,
  formatBytes,
  formatInt,
  formatTime,
  LinkButton,
  Loaded,
  Notice,
  plural,
  Stat,
  Stats,
  Table,
  toast,
  TopicHeader,
  useParam,
  type Column,
} from "../ui";
import { isBrokerOwned } from "./internal";
import { TopicLink, workbenchHref } from "./links";
import { isReadable, Partitions } from "./Partitions";
import { readable, settingsOf, type Setting } from "./settings";
import { SettingsDialog } from "./SettingsDialog";
import { isTiered, Tier } from "./Tier";
import { Transforms } from "./Transforms";
import "./topics.css";

function SettingValue({ setting: { key, value } }: { setting: Setting }) {
  const units = readable(key, value);
  if (!value) return <span className="muted">Not set</span>;
  if (key.endsWith(".subject")) return <Link href={path`/schemas/${value}`}>{value}</Link>;
  return (
    <>
      <span className="mono">{value}</span> {units && <span className="muted">({units})</span>}
    </>
  );
}

const settingColumns: Column<Setting>[] = [
  { header: "Setting", cell: (s) => <span className="mono">{s.key}</span> },
  { header: "Value", cell: (s) => <SettingValue setting={s} /> },
  {
    header: "Source",
    cell: (s) => (s.overridden ? <Badge tone="accent">Topic</Badge> : <span className="muted">Default</span>),
    width: "100px",
  },
  { header: "Description", cell: (s) => <span className="muted">{s.description}</span> },
];

function Actions({ topic }: { topic: Topic }) {
  const { name } = topic;
  const [, navigate] = useLocation();
  const mayAlter = !useDenied(["alter", "topic", name]);
  async function remove() {
    await request(path`/v1/topics/${name}`, { method: "DELETE" });
    toast(`Deleted topic ${name}.`);
    navigate("/topics");
  }
  return (
    <>
      <LinkButton href={path`/flow?topic=${name}`}>
        <Workflow /> Show flow
      </LinkButton>
      <DialogButton
        needs={mayAlter ? undefined : ["alter_configs", "topic", name]}
        dialog={(close) => <SettingsDialog topic={topic} onClose={close} />}
      >
        <Settings /> Edit settings
      </DialogButton>
      <DialogButton
        needs={["delete", "topic", name]}
        dialog={(close) => (
          <ConfirmDialog title="Delete topic" action="Delete" name={name} onSubmit={remove} onClose={close}>
            <p>
              This permanently deletes the topic{topic.pipeline_version ? ", its pipeline" : ""} and all its records.
            </p>
          </ConfirmDialog>
        )}
      >
        <Trash2 /> Delete topic
      </DialogButton>
    </>
  );
}

function Details({ topic, managed }: { topic: Topic; managed: boolean }) {
  const missing = topic.partition_state?.filter((p) => !isReadable(p)).length ?? 0;
  const hint = missing > 0 && `Incomplete: ${plural(missing, "partition")} unavailable`;
  return (
    <>
      {topic.view_of && (
        <Notice>
          This is a view of <TopicLink name={topic.view_of} />. The figures and settings are those of that topic.{" "}
          <Link href={workbenchHref("view", topic.name, topic.view_of)}>Open in the workbench</Link>
        </Notice>
      )}
      {topic.link && (
        <Notice>
          This topic is read-only, because the link{" "}
          <Link href={connectorHref({ kind: "link", name: topic.link })}>{topic.link}</Link> fills it from another
          cluster.
        </Notice>
      )}
      <Stats>
        <Stat label="Records" value={formatInt(topic.records)} hint={hint || "At most; includes offset gaps"} />
        <Stat label={isTiered(topic) ? "Local size" : "Size"} value={formatBytes(topic.size_bytes)} hint={hint} />
        {isTiered(topic) && (
          <Stat
            label="Remote size"
            value={formatBytes(topic.remote_bytes ?? 0)}
            hint={hint || `Upload lag: ${formatBytes(topic.upload_lag_bytes ?? 0)}`}
          />
        )}
        <Stat label="Partitions" value={formatInt(topic.partitions)} />
        <Stat label="Replication factor" value={topic.replication} />
        <Stat label="Created" value={formatTime(topic.created_at).slice(0, 10)} />
      </Stats>
      <h2>Partitions</h2>
      <Partitions topic={topic} />
      {isTiered(topic) && (
        <>
          <h2>Tiered storage</h2>
          <Tier topic={topic} />
        </>
      )}
      {managed && (
        <>
          <h2>Transforms</h2>
          <Transforms topic={topic} />
        </>
      )}
      <h2>Settings</h2>
      <Table
        label="Settings"
        rows={settingsOf(topic)}
        columns={settingColumns}
        rowKey={(s) => s.key}
        maxHeight="none"
      />
    </>
  );
}

export default function TopicPage() {
  const name = useParam("topic");
  const query = useApi<Topic>(path`/v1/topics/${name}`, { refresh: 3000 });
  const topic = query.data;
  const managed = !topic?.view_of && !isBrokerOwned(name);
  return (
    <>
      <TopicHeader
        topic={name}
        badges={topic && !managed && <Badge>{topic.view_of ? "View" : "Internal"}</Badge>}
        actions={topic && managed && <Actions topic={topic} />}
      />
      <Loaded query={query}>{(data) => <Details topic={data} managed={managed} />}</Loaded>
    </>
  );
}
