import type { SinkPartition, SinkStatus } from "../api";
import { formatInt, LongText, Stat, Stats, Table, type Column } from "../ui";

const counts = [
  ["lag", "Lag", "Not yet delivered"],
  ["delivered", "Delivered", "Accepted by the destination"],
  ["filtered", "Filtered", "Dropped by the view"],
  ["dead_lettered", "Dead-lettered", "Refused by the destination"],
  ["skipped", "Skipped", "Deleted before delivery"],
] as const;

const columns: Column<SinkPartition>[] = [
  { header: "Partition", cell: (p) => p.partition, sort: (p) => p.partition, width: "110px" },
  { header: "Next offset", cell: (p) => formatInt(p.next_offset), numeric: true, width: "140px" },
  { header: "Lag", cell: (p) => formatInt(p.lag), sort: (p) => p.lag, numeric: true, width: "140px" },
  { header: "Delivered", cell: (p) => formatInt(p.delivered), numeric: true, width: "140px" },
  { header: "Error", cell: (p) => <LongText>{p.error}</LongText> },
];

export function SinkDetails({ status }: { status: SinkStatus }) {
  return (
    <>
      <Stats>
        {counts.map(([count, label, hint]) => (
          <Stat key={count} label={label} hint={hint} value={formatInt(status[count])} />
        ))}
      </Stats>
      <h2>Partitions</h2>
      <Table label="Partitions" rows={status.partitions ?? []} columns={columns} rowKey={(p) => p.partition} />
    </>
  );
}
