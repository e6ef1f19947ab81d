import type { ReactNode } from "react";
import { Badge, formatBytes, formatInt, formatTime, Table, type Column } from "../ui";
import { brokerStatus } from "./health";
import type { Broker } from "./types";

/** An unreachable broker reports no figures. */
const reported = (cell: (broker: Broker) => ReactNode) => (broker: Broker) =>
  broker.state === "serving" ? cell(broker) : "–";

const columns: Column<Broker>[] = [
  { header: "Broker", cell: (b) => <strong>{b.id}</strong>, sort: (b) => b.id, width: "84px" },
  { header: "Status", cell: (b) => <Badge tone={brokerStatus(b).tone}>{brokerStatus(b).label}</Badge>, width: "124px" },
  { header: "Address", cell: (b) => <code title={b.http}>{b.http}</code>, width: "210px" },
  { header: "Rack", cell: (b) => b.rack ?? "–" },
  { header: "Metadata", cell: (b) => b.metadata },
  { header: "Replicas", cell: (b) => formatInt(b.partitions), sort: (b) => b.partitions, numeric: true },
  { header: "Leaders", cell: reported((b) => formatInt(b.leads)), sort: (b) => b.leads, numeric: true },
  { header: "Free disk", cell: reported((b) => formatBytes(b.disk_free_bytes)), numeric: true },
  { header: "Version", cell: reported((b) => <span title={b.version}>{b.version}</span>) },
  { header: "Started", cell: reported((b) => formatTime(b.started_at)), width: "166px" },
];

export function BrokerTable({ brokers, action }: { brokers: Broker[]; action?: (broker: Broker) => ReactNode }) {
  const all = action ? [...columns, { header: "", cell: action, numeric: true, width: "100px" }] : columns;
  return <Table label="Brokers" rows={brokers} columns={all} rowKey={(broker) => broker.id} />;
}
