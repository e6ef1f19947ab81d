import type { ReactNode } from "react";
import type { Broker } from "../api";
import { Badge, formatBytes, formatDuration, formatInt, Table, type Column } from "../ui";
import { brokerStatus } from "./health";
import "./cluster.css";

/** An unreachable broker reports no figures. */
const reported = (cell: (broker: Broker) => ReactNode) => (broker: Broker) =>
  broker.state === "serving" ? cell(broker) : "–";

const uptime = ({ started_at }: Broker) =>
  formatDuration(started_at ? Math.max(0, Date.now() - Date.parse(started_at)) : undefined);

function Identity({ id, http, rack }: Broker) {
  return (
    <>
      <strong>{id}</strong> {rack && <span className="muted">in rack {rack}</span>}
      <div className="mono small muted broker-detail">{http}</div>
    </>
  );
}

const columns: Column<Broker>[] = [
  { header: "Broker", cell: (b) => <Identity {...b} />, sort: (b) => b.id },
  { header: "Status", cell: (b) => <Badge tone={brokerStatus(b).tone}>{brokerStatus(b).label}</Badge> },
  { header: "Metadata", cell: (b) => b.metadata },
  { header: "Replicas", cell: (b) => formatInt(b.partitions), sort: (b) => b.partitions, numeric: true },
  { header: "Leaders", cell: reported((b) => formatInt(b.leads)), sort: (b) => b.leads, numeric: true },
  { header: "Free disk", cell: reported((b) => formatBytes(b.disk_free_bytes)), numeric: true },
  {
    header: "Version",
    cell: reported((b) => (
      <div className="broker-detail">
        {b.version}
        <div className="small muted">Up {uptime(b)}</div>
      </div>
    )),
  },
];

export function BrokerTable({ brokers, action }: { brokers: Broker[]; action?: (broker: Broker) => ReactNode }) {
  const all = action ? [...columns, { header: "", cell: action, numeric: true }] : columns;
  return <Table fit label="Brokers" rows={brokers} columns={all} rowKey={(broker) => broker.id} />;
}
