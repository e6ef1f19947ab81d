import { Link } from "wouter";
import { path, type Int, type LinkStatus, type LinkedPartition, type LinkedTopic } from "../api";
import { TopicLink } from "../topics/links";
import { Empty, formatInt, formatTime, LongText, Stat, Stats, Table, type Column } from "../ui";

type Row = LinkedPartition & { topic: string };

const known = (n: Int) => (n < 0 ? "Unknown" : formatInt(n));

const partitionColumns: Column<Row>[] = [
  { header: "Topic", cell: (p) => <TopicLink name={p.topic} />, sort: (p) => p.topic },
  { header: "Partition", cell: (p) => p.partition, width: "90px" },
  { header: "Next offset", cell: (p) => known(p.next_offset), numeric: true, width: "110px" },
  { header: "Source end", cell: (p) => known(p.source_end), numeric: true, width: "110px" },
  { header: "Lag", cell: (p) => known(p.lag), sort: (p) => p.lag, numeric: true, width: "100px" },
  { header: "Skipped", cell: (p) => formatInt(p.skipped_offsets ?? 0), numeric: true, width: "100px" },
  { header: "Error", cell: (p) => <LongText>{p.error}</LongText> },
];

export function LinkedPartitions({ label, topics }: { label: string; topics: LinkedTopic[] }) {
  const rows = topics.flatMap(({ name, stopped, partitions }) =>
    (partitions ?? []).map((p): Row => ({ ...p, topic: name, error: stopped ?? p.error })),
  );
  return (
    <Table
      label={label}
      rows={rows}
      columns={partitionColumns}
      rowKey={(p) => `${p.topic}/${p.partition}`}
      empty={<Empty title="No linked topics">No topic that you may describe is being copied.</Empty>}
    />
  );
}

const groupStates: Partial<Record<string, string>> = {
  synced: "Synced; its consumers can move here",
  active_at_source: "Active at the source; the offsets may be out of date",
  behind: "Behind; the copy has not reached its offsets",
  moved: "Moved to this cluster",
};

export function LinkDetails({ status }: { status: LinkStatus }) {
  const { groups = [], problems = [] } = status;
  const topics = status.topics ?? [];
  return (
    <>
      <Stats>
        <Stat label="Lag" value={formatInt(status.lag)} hint="Offsets not yet copied" />
        <Stat label="Topics" value={formatInt(topics.length)} hint="Read-only until promoted" />
        <Stat label="Groups" value={formatInt(groups.length)} />
        <Stat label="Schemas" value={formatInt(status.schemas ?? 0)} />
      </Stats>
      {problems.length > 0 && (
        <>
          <h2>Problems</h2>
          <Table
            label="Problems"
            rows={problems}
            rowKey={(p) => `${p.kind}/${p.name}/${p.message}`}
            columns={[
              { header: "Subject", cell: (p) => `${p.kind} ${p.name ?? ""}`, width: "25%" },
              { header: "Problem", cell: (p) => <span className="connector-message">{p.message}</span> },
            ]}
          />
        </>
      )}
      <h2>Partitions</h2>
      <LinkedPartitions label="Partitions" topics={topics} />
      {groups.length > 0 && (
        <>
          <h2>Consumer groups</h2>
          <Table
            label="Consumer groups"
            rows={groups}
            rowKey={(g) => g.name}
            columns={[
              {
                header: "Group",
                cell: (g) => <Link href={path`/groups/${g.name}`}>{g.name}</Link>,
                sort: (g) => g.name,
              },
              { header: "State", cell: (g) => groupStates[g.state] ?? g.state, sort: (g) => g.state },
              { header: "Checked", cell: (g) => formatTime(g.checked_at), width: "180px" },
            ]}
          />
        </>
      )}
    </>
  );
}
