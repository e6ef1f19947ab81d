import type { PartitionState, Topic } from "../api";
import { Badge, formatBytes, formatInt, LongText, Table } from "../ui";

interface Row extends PartitionState {
  replicas: string[];
  inSync: string[];
}

/** Whether the offsets and size are known. A partition is reported as remote only if its leader did not respond. */
export const isReadable = ({ state }: PartitionState) => state === "serving" || state === "failed";

function Health({ state, error, replicas, inSync }: Row) {
  if (error || state !== "serving") {
    return (
      <span>
        <Badge tone="danger">{state === "remote" ? "Leader unreachable" : state}</Badge> <LongText>{error}</LongText>
      </span>
    );
  }
  return inSync.length < replicas.length ? (
    <Badge tone="warning">Under-replicated</Badge>
  ) : (
    <Badge tone="success">Healthy</Badge>
  );
}

function Replicas({ replicas, inSync }: Row) {
  return (
    <span className="topic-badges">
      {replicas.map((id) => (
        <Badge key={id} tone={inSync.includes(id) ? "neutral" : "warning"} title={id}>
          {inSync.includes(id) ? id : `${id} (out of sync)`}
        </Badge>
      ))}
    </span>
  );
}

export function Partitions({ topic }: { topic: Topic }) {
  const rows = (topic.partition_state ?? []).map((state, n): Row => {
    const placement = topic.partition_replicas?.[n];
    return { ...state, replicas: placement?.replicas ?? [], inSync: placement?.in_sync ?? [] };
  });
  const known = (p: Row, value: Row["size_bytes"]) => (isReadable(p) ? value : undefined);
  return (
    <Table
      label="Partitions"
      rows={rows}
      rowKey={(p) => p.partition}
      maxHeight="410px"
      columns={[
        { header: "Partition", cell: (p) => p.partition, sort: (p) => p.partition, width: "100px" },
        { header: "State", cell: (p) => <Health {...p} /> },
        { header: "Leader", cell: (p) => p.leader || "None", sort: (p) => p.leader, width: "130px" },
        { header: "Replicas", cell: (p) => <Replicas {...p} /> },
        {
          header: "Log start offset",
          cell: (p) => formatInt(known(p, p.log_start_offset)),
          numeric: true,
          width: "160px",
        },
        {
          header: "High watermark",
          cell: (p) => formatInt(known(p, p.high_watermark)),
          sort: (p) => p.high_watermark,
          numeric: true,
          width: "160px",
        },
        {
          header: "Size",
          cell: (p) => formatBytes(known(p, p.size_bytes)),
          sort: (p) => p.size_bytes,
          numeric: true,
          width: "100px",
        },
      ]}
    />
  );
}
