import type { Derivation } from "../api";
import { TopicLink } from "../topics/links";
import { formatInt, formatTime, Table } from "../ui";

/** How far a derivation has read each partition of its sources. */
export function Progress({ derivation }: { derivation: Derivation }) {
  return (
    <>
      <h2>Progress</h2>
      <Table
        label="Progress"
        rows={(derivation.progress ?? []).filter((p) => p.partition >= 0)}
        rowKey={(p) => `${p.topic ?? ""}/${p.partition}`}
        columns={[
          { header: "Topic", cell: (p) => <TopicLink name={p.topic ?? derivation.topic} />, width: "20%" },
          { header: "Partition", cell: (p) => p.partition, width: "100px" },
          { header: "Next offset", cell: (p) => formatInt(p.next_offset), numeric: true, width: "130px" },
          { header: "Lag", cell: (p) => formatInt(p.lag), numeric: true, width: "100px" },
          { header: "Stream time", cell: (p) => formatTime(p.stream_time_ms), width: "190px" },
          { header: "Waiting for", cell: (p) => <span title={p.waiting_for}>{p.waiting_for}</span> },
        ]}
      />
    </>
  );
}
