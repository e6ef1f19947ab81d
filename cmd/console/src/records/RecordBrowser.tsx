import type { ReactNode } from "react";
import { stringifyJSON } from "../api";
import { Badge, Field, formatBytes, formatTime, LongText, Notice, useSearchParam, type Column } from "../ui";
import { causeText, originText } from "./cause";
import type { Source } from "./fetch";
import { formats, type Format } from "./payload";
import { PayloadCell } from "./PayloadView";
import { RecordDialog } from "./RecordDialog";
import { RecordList } from "./RecordList";
import type { Row } from "./row";
import { starts, useSelection } from "./useSelection";
import "./records.css";

interface Props {
  source: Source;
  origin?: string;
  partitions: number;
  /** A control before the others. */
  children?: ReactNode;
  listActions?: (rows: Row[], partition?: number) => ReactNode;
  recordActions?: (row: Row) => ReactNode;
}

function bind([value, set]: [string, (value: string) => void]) {
  return { value, onChange: (event: { target: { value: string } }) => set(event.target.value) };
}

function options(labels: Record<string, string>) {
  return Object.entries(labels).map(([value, label]) => (
    <option key={value} value={value}>
      {label}
    </option>
  ));
}

function columnsOf(deadLetters: boolean, format: Format, open: (id: string) => void): Column<Row>[] {
  const cause: Column<Row>[] = [
    { header: "Failed in", width: "11%", cell: ({ cause }) => cause && <LongText>{originText(cause)}</LongText> },
    {
      header: "Cause",
      width: "20%",
      cell: ({ id, cause }) =>
        cause && (
          <button type="button" className="records-cause text-danger" onClick={() => open(id)}>
            {causeText(cause)}
          </button>
        ),
    },
    {
      header: "Status",
      width: "104px",
      cell: ({ replayedTo }) =>
        replayedTo.length > 0 && (
          <Badge tone="success" title={`Replayed to ${replayedTo.join(", ")}`}>
            Replayed
          </Badge>
        ),
    },
  ];
  const sizes: Column<Row>[] = [
    { header: "Headers", width: "88px", numeric: true, cell: (row) => row.headers || "" },
    { header: "Size", width: "96px", numeric: true, cell: (row) => formatBytes(row.value?.size) },
  ];
  return [
    { header: "Partition", width: "90px", numeric: true, cell: (row) => row.partition },
    {
      header: "Offset",
      width: "104px",
      numeric: true,
      cell: ({ id, offset }) => (
        <button type="button" className="records-open" aria-label={`Open ${id}`} onClick={() => open(id)}>
          {String(offset)}
        </button>
      ),
    },
    {
      header: "Timestamp",
      width: "194px",
      cell: (row) => <span className="small">{formatTime(row.timestamp, true)}</span>,
    },
    ...(deadLetters ? cause : []),
    {
      header: "Key",
      width: deadLetters ? "9%" : "12%",
      cell: (row) => <PayloadCell payload={row.key} format={format} none="null" />,
    },
    {
      header: "Value",
      cell: (row) => (
        <div className="records-value truncate" onClick={() => open(row.id)}>
          <PayloadCell payload={row.value} format={format} none="tombstone" />
        </div>
      ),
    },
    ...(deadLetters ? [] : sizes),
  ];
}

/** The controls, list and details that the records and dead letters pages share. */
export function RecordBrowser({ source, origin, partitions, children, listActions, recordActions }: Props) {
  const { params, choice } = useSelection();
  const [opened, open] = useSearchParam("record");
  const [from] = params.from;
  const [time, setTime] = params.time;
  const format = Object.hasOwn(formats, params.format[0]) ? (params.format[0] as Format) : "auto";
  const selection = choice instanceof Error ? undefined : { ...source, origin, ...choice };
  if (selection && source.deadLetters) selection.where = undefined;
  return (
    <>
      <div className="row bottom records-controls">
        {children}
        <Field label="Start from">
          <select {...bind(params.from)}>{options(starts)}</select>
        </Field>
        {from === "offset" && (
          <Field label="Start offset">
            <input inputMode="numeric" {...bind(params.offset)} />
          </Field>
        )}
        {from === "time" && (
          <Field label="Start time">
            <input
              type="datetime-local"
              step={1}
              defaultValue={Number.isNaN(Date.parse(time)) ? "" : formatTime(time).replace(" ", "T")}
              onChange={({ target }) => setTime(new Date(target.value).toJSON() ?? "")}
            />
          </Field>
        )}
        <Field label="Partition">
          <select {...bind(params.partition)}>
            <option value="">All</option>
            {Array.from({ length: partitions }, (_, partition) => (
              <option key={partition}>{partition}</option>
            ))}
          </select>
        </Field>
        <div className="grow">
          <Field label="Filter">
            <input type="search" placeholder="Text in keys, values or headers" {...bind(params.filter)} />
          </Field>
        </div>
        {!source.deadLetters && (
          <div className="grow">
            <Field label="Condition">
              <input type="search" spellCheck={false} placeholder="value.total > 100" {...bind(params.where)} />
            </Field>
          </div>
        )}
        <Field label="Show as">
          <select {...bind(params.format)}>{options(formats)}</select>
        </Field>
      </div>
      {choice instanceof Error && <Notice tone="warning">{choice.message}</Notice>}
      {selection && (
        <RecordList
          key={stringifyJSON(selection)}
          selection={selection}
          label={source.deadLetters ? "Dead letters" : "Records"}
          columns={columnsOf(source.deadLetters ?? false, format, open)}
          actions={listActions && ((rows) => listActions(rows, selection.partition))}
        />
      )}
      {opened && (
        <RecordDialog source={source} id={opened} format={format} actions={recordActions} onClose={() => open("")} />
      )}
    </>
  );
}
