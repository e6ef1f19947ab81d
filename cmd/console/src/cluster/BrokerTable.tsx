import type { ReactNode } from "react";
import type { Broker } from "../api";
import { Badge, formatBytes, formatDuration, formatInt, Table, type Column } from "../ui";
import { brokerStatus } from "./health";

/** An unreachable broker reports no figures. */
const reported = (cell: (broker: Broker) => ReactNode) => (broker: Broker) =>
  broker.state === "serving" ? cell(broker) : "–";

const uptime = ({ started_at }: Broker) =>
  formatDuration(started_at ? Math.max(0, Date.now() - Date.parse(started_at)) : undefined);

const columns: Column<Broker>[] = [
  { header: "Broker", cell: (b) => <strong>{b.id}</strong>, sort: (b) => b.id, width: "84px" },
  { header: "Status", cell: (b) => <Badge tone={brokerStatus(b).tone}>{brokerStatus(b).label}</Badge>, width: "124px" },
  { header: "Address", cell: (b) => <code title={b.http}>{b.http}</code>, width: "200px" },
  { header: "Rack", cell: (b) => b.rack ?? "–", width: "80px" },
  { header: "Metadata", cell: (b) => b.metadata, width: "96px" },
  { header: "Replicas", cell: (b) => formatInt(b.partitions), sort: (b) => b.partitions, numeric: true },
  { header: "Leaders", cell: reported((b) => formatInt(b.leads)), sort: (b) => b.leads, numeric: true },
  { header: "Free disk", cell: reported((b) => formatBytes(b.disk_free_bytes)), numeric: true, width: "100px" },
  { header: "Version", cell: reported((b) => <span title={b.version}>{b.version}</span>) },
  { header: "Uptime", cell: reported(uptime), numeric: true, width: "96px" },
];

export function BrokerTable({ brokers, action }: { brokers: Broker[]; action?: (broker: Broker) => ReactNode }) {
  const all = action ? [...columns, { header: "", cell: action, numeric: true, width: "100px" }] : columns;
  return <Table label="Brokers" rows={brokers} columns={all} rowKey={(broker) => broker.id} />;
}
