import type { Topic } from "../api";
import { Badge, formatBytes, formatInt, Table } from "../ui";

export const isTiered = (topic: Topic) =>
  topic.remote_bytes !== undefined || topic.effective_config["remote.storage.enable"] === "true";

function StoreHealth({ error }: { error?: string }) {
  if (!error) return <Badge tone="success">Healthy</Badge>;
  return (
    <span title={error}>
      <Badge tone="danger">Failing</Badge> <span className="muted">{error}</span>
    </span>
  );
}

/** The tiered storage of each partition, as its leader reports it. */
export function Tier({ topic }: { topic: Topic }) {
  const rows = (topic.partition_state ?? []).flatMap(({ partition, size_bytes, tier }) =>
    tier ? [{ partition, size_bytes, ...tier }] : [],
  );
  return (
    <Table
      label="Tiered storage"
      rows={rows}
      rowKey={(p) => p.partition}
      maxHeight="410px"
      columns={[
        { header: "Partition", cell: (p) => p.partition, sort: (p) => p.partition, width: "100px" },
        { header: "Tier store", cell: (p) => <StoreHealth error={p.error} /> },
        { header: "Local start offset", cell: (p) => formatInt(p.local_start_offset), numeric: true, width: "160px" },
        { header: "Local size", cell: (p) => formatBytes(p.size_bytes), numeric: true, width: "120px" },
        {
          header: "Remote size",
          cell: (p) => formatBytes(p.remote_bytes),
          sort: (p) => p.remote_bytes,
          numeric: true,
          width: "130px",
        },
        {
          header: "Upload lag",
          cell: (p) => formatBytes(p.upload_lag_bytes),
          sort: (p) => p.upload_lag_bytes,
          numeric: true,
          width: "120px",
        },
      ]}
    />
  );
}
