import type { Table as LookupTable } from "../api";
import { TopicLink } from "../topics/links";
import { formatBytes, formatInt, LongText, Table, type Column } from "../ui";
import { TableState } from "./TableState";

const columns: Column<LookupTable>[] = [
  { header: "Table", cell: (t) => <TopicLink name={t.name} />, width: "25%" },
  {
    header: "State",
    cell: (t) => (
      <>
        <TableState table={t} /> <LongText>{t.error}</LongText>
      </>
    ),
  },
  { header: "Keys", cell: (t) => formatInt(t.keys), numeric: true, width: "120px" },
  { header: "Size", cell: (t) => formatBytes(t.bytes), numeric: true, width: "100px" },
  { header: "Lag", cell: (t) => formatInt(t.lag), numeric: true, width: "110px" },
  { header: "Hits", cell: (t) => formatInt(t.hits), numeric: true, width: "130px" },
  { header: "Misses", cell: (t) => formatInt(t.misses), numeric: true, width: "130px" },
];

export function TableList({ tables }: { tables: LookupTable[] }) {
  return <Table label="Lookup tables" rows={tables} rowKey={(t) => t.name} columns={columns} />;
}
