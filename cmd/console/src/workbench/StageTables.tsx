import { Link } from "wouter";
import { path, useApi, type Table as LookupTable } from "../api";
import { TableState } from "../tables/TableState";
import { formatBytes, formatInt, plural } from "../ui";
import { tablesOf, type Stage } from "./model";

/** The figures of the tables that a stage reads. The broker reports only the tables of deployed stages. */
export function StageTables({ stage }: { stage: Stage }) {
  const names = tablesOf(stage);
  const { data } = useApi<{ tables: LookupTable[] }>("/v1/tables", { enabled: names.length > 0 });
  return (data?.tables ?? [])
    .filter(({ name }) => names.includes(name))
    .map((table) => (
      <div key={table.name} className="row small" role="group" aria-label={`Table ${table.name}`}>
        <Link href={path`/topics/${table.name}/records`}>Table {table.name}</Link>
        <TableState table={table} />
        <span className="muted">
          {plural(table.keys, "key")}, {formatBytes(table.bytes)}, lag {formatInt(table.lag)},{" "}
          {plural(table.hits, "hit")}, {plural(table.misses, "miss", "misses")}
        </span>
        {table.error && <span className="text-danger">{table.error}</span>}
      </div>
    ));
}
