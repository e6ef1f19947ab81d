import { useVirtualizer } from "@tanstack/react-virtual";
import { ArrowDown, ArrowUp } from "lucide-react";
import { useMemo, useRef, useState, type ReactNode } from "react";
import type { Int } from "../api";
import { formatInt } from "./format";
import { Empty } from "./states";
import { useSearchParam } from "./useSearchParam";

export interface Column<Row> {
  header: string;
  cell: (row: Row) => ReactNode;
  /** Makes the column sortable by this value. */
  sort?: (row: Row) => string | Int;
  /** Aligns the column to the right. */
  numeric?: boolean;
  /** A CSS width. Columns without one share the remaining space. */
  width?: string;
}

interface TableProps<Row> {
  /** The accessible name, a plural noun such as "Topics". */
  label: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
  rowKey: (row: Row) => string | Int;
  /** Adds a filter box that searches this text. */
  filter?: (row: Row) => string;
  /** The query parameter that holds the filter. The default is "q". */
  filterParam?: string;
  toolbar?: ReactNode;
  /** Shown if there are no rows. */
  empty?: ReactNode;
  maxHeight?: string;
  /** Sizes the columns by their content, so that no cell is cut off. */
  fit?: boolean;
}

interface Order {
  header: string;
  descending: boolean;
}

const rowHeight = 41;
const virtualizeAbove = 100;
const collator = new Intl.Collator("en", { numeric: true });

function sorted<Row>(rows: readonly Row[], key: Column<Row>["sort"], descending = false): readonly Row[] {
  if (!key) return rows;
  const compare = (a: string | Int, b: string | Int) =>
    typeof a === "string" && typeof b === "string" ? collator.compare(a, b) : Number(a > b) - Number(a < b);
  return rows.toSorted((a, b) => compare(key(a), key(b)) * (descending ? -1 : 1));
}

function HeaderCell<Row>(props: { column: Column<Row>; order?: Order; onSort: (order: Order) => void }) {
  const { header, sort, numeric = false, width } = props.column;
  const active = props.order?.header === header ? props.order : undefined;
  return (
    <th
      scope="col"
      className={numeric ? "numeric" : undefined}
      style={{ width }}
      aria-sort={active && (active.descending ? "descending" : "ascending")}
    >
      {sort ? (
        <button
          type="button"
          onClick={() => props.onSort({ header, descending: active ? !active.descending : numeric })}
        >
          {header}
          {active && (active.descending ? <ArrowDown /> : <ArrowUp />)}
        </button>
      ) : (
        header || <span className="visually-hidden">Actions</span>
      )}
    </th>
  );
}

/** A sortable, filterable table. A long table renders only its visible rows. */
export function Table<Row>(props: TableProps<Row>) {
  const { label, rows, columns, rowKey, filter, filterParam = "q", toolbar, empty, maxHeight, fit } = props;
  const [search, setSearch] = useSearchParam(filterParam);
  const [order, setOrder] = useState<Order>();
  const sortKey = columns.find((column) => column.header === order?.header)?.sort;
  const shown = useMemo(() => {
    const needle = search.trim().toLowerCase();
    const matching = filter && needle ? rows.filter((row) => filter(row).toLowerCase().includes(needle)) : rows;
    return sorted(matching, sortKey, order?.descending);
  }, [rows, filter, search, sortKey, order]);

  const scroller = useRef<HTMLDivElement>(null);
  const virtual = shown.length > virtualizeAbove;
  const virtualizer = useVirtualizer({
    count: virtual ? shown.length : 0,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: 12,
  });
  const items = virtualizer.getVirtualItems();
  const first = items[0]?.index ?? 0;
  const visible = virtual ? shown.slice(first, first + items.length) : shown;
  const spacer = (height: number) => height > 0 && <tr aria-hidden style={{ height }} />;

  return (
    <div className="table">
      {(filter || toolbar) && (
        <div className="row table-toolbar">
          {filter && (
            <>
              <input
                type="search"
                aria-label={`Filter ${label.toLowerCase()}`}
                placeholder="Filter"
                value={search}
                onChange={(event) => setSearch(event.target.value)}
              />
              <span className="muted grow">
                {formatInt(shown.length)} of {formatInt(rows.length)}
              </span>
            </>
          )}
          {toolbar}
        </div>
      )}
      <div ref={scroller} className="table-scroll" style={{ maxHeight }} tabIndex={shown.length > 0 ? 0 : undefined}>
        <table
          className={fit ? "fit" : undefined}
          aria-label={label}
          aria-rowcount={shown.length + 1}
          hidden={shown.length === 0}
        >
          <thead>
            <tr aria-rowindex={1}>
              {columns.map((column, i) => (
                <HeaderCell key={i} column={column} order={order} onSort={setOrder} />
              ))}
            </tr>
          </thead>
          <tbody>
            {spacer(items[0]?.start ?? 0)}
            {visible.map((row, i) => (
              <tr
                key={String(rowKey(row))}
                aria-rowindex={first + i + 2}
                data-index={first + i}
                ref={virtual ? virtualizer.measureElement : undefined}
              >
                {columns.map((column, c) => (
                  <td key={c} className={column.numeric ? "numeric" : undefined}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
            {spacer(virtualizer.getTotalSize() - (items.at(-1)?.end ?? 0))}
          </tbody>
        </table>
        {rows.length === 0 && (empty ?? <Empty title={`No ${label.toLowerCase()}`} />)}
        {rows.length > 0 && shown.length === 0 && <Empty title="No matches">Change or clear the filter.</Empty>}
      </div>
    </div>
  );
}
