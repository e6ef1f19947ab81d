import { useQuery } from "@tanstack/react-query";
import { Download } from "lucide-react";
import { useState, type ReactNode } from "react";
import { useAction, type DeadLetterCause } from "../api";
import { Badge, Button, Dialog, ErrorNotice, formatBytes, formatTime, Loaded, Properties, Table, Tabs } from "../ui";
import { causeText, originText } from "./cause";
import { decodeSchemas, fetchPage, fieldOf, timestampOf, type Source } from "./fetch";
import { formats, payloadOf, schemaID, type Format, type Payload } from "./payload";
import { PayloadBlock, PayloadCell } from "./PayloadView";
import { rowOf, type Row } from "./row";

const shownBytes = 128 << 10;
const shownHeaderBytes = 1024;
const tabs = Object.entries(formats).map(([id, label]) => ({ id: id as Format, label }));

async function fetchRecord(source: Source, id: string, signal: AbortSignal) {
  const [, partition, offset] = /^(\d+):(\d+)$/.exec(id) ?? [];
  if (!partition || !offset) throw new Error("A record is identified as PARTITION:OFFSET.");
  const { records } = await fetchPage(source, { partition: Number(partition), offset, limit: 1, signal });
  const [record] = records;
  if (!record || BigInt(record.offset) !== BigInt(offset)) throw new Error(`There is no record at ${id}.`);
  return record;
}

async function loadDetails(source: Source, id: string, signal: AbortSignal) {
  const record = await fetchRecord(source, id, signal);
  await decodeSchemas([record], signal);
  return {
    row: rowOf(record),
    timestamp: timestampOf(record),
    message: record.cause?.message?.slice(0, 4096),
    key: fieldOf(record, "key", shownBytes),
    value: fieldOf(record, "value", shownBytes),
    headers: (record.headers ?? []).map((header, index) => ({
      index,
      key: payloadOf(header, "key", shownHeaderBytes),
      value: payloadOf(header, "value", shownHeaderBytes),
    })),
  };
}

function causeItems(cause: DeadLetterCause, replayedTo: string[]): [string, ReactNode][] {
  const position = cause.offset < 0 ? "never stored" : `offset ${cause.offset}`;
  const stage =
    cause.kind === "queue" || cause.kind === "sink" ? "" : `, stage ${cause.stage ?? 0}, code ${cause.code ?? 0}`;
  return [
    ["Cause", causeText(cause)],
    ["Failed in", originText(cause) + stage + (cause.derivation ? `, of ${cause.derivation}` : "")],
    ["Source", cause.topic ? `${cause.topic}, partition ${cause.partition}, ${position}` : "unknown"],
    ["Replayed to", replayedTo.join(", ") || "no topic"],
  ];
}

interface FieldProps {
  label: "Key" | "Value";
  payload: Payload | null;
  format: Format;
  load: () => Promise<Payload | null>;
  filename: string;
}

function RecordField({ label, payload, format, load, filename }: FieldProps) {
  const download = useAction(async () => {
    const href = URL.createObjectURL(new Blob([(await load())?.head ?? ""], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href, download: filename }).click();
    setTimeout(() => URL.revokeObjectURL(href), 10_000);
  });
  return (
    <div className="records-field">
      <div className="row">
        <h3>{label}</h3>
        <span className="muted small">
          {payload ? formatBytes(payload.size) : label === "Key" ? "null" : "null (tombstone)"}
        </span>
        {payload?.decoded && <Badge tone="accent">Schema {schemaID(payload)}</Badge>}
        <span className="grow" />
        {payload && (
          <Button small variant="ghost" busy={download.isPending} onClick={() => download.mutate()}>
            <Download /> Download {label.toLowerCase()}
          </Button>
        )}
      </div>
      <ErrorNotice error={download.error} />
      {payload && payload.size > 0 && <PayloadBlock payload={payload} format={format} label={label} />}
    </div>
  );
}

interface Props {
  source: Source;
  id: string;
  format: Format;
  actions?: (row: Row) => ReactNode;
  onClose: () => void;
}

/** Fetches one record again, because a row holds only its beginning. */
export function RecordDialog({ source, id, format: initialFormat, actions, onClose }: Props) {
  const [format, setFormat] = useState(initialFormat);
  const details = useQuery({
    queryKey: ["record", source.topic, source.deadLetters, id],
    queryFn: ({ signal }) => loadDetails(source, id, signal),
    gcTime: 0,
    refetchOnWindowFocus: false,
    structuralSharing: false,
  });
  const field = (label: "Key" | "Value", payload: Payload | null) => {
    const name = label === "Key" ? "key" : "value";
    const load = async () => payloadOf(await fetchRecord(source, id, new AbortController().signal), name, Infinity);
    const filename = `${source.topic}-${id.replace(":", "-")}-${name}.bin`;
    return <RecordField {...{ label, payload, format, load, filename }} />;
  };
  return (
    <Dialog title={`${source.deadLetters ? "Dead letter" : "Record"} ${id}`} onClose={onClose} wide>
      <Loaded query={details}>
        {({ row, timestamp, message, key, value, headers }) => (
          <>
            <Properties
              items={[
                ["Position", `${source.topic}, partition ${row.partition}, offset ${row.offset}`],
                ["Timestamp", formatTime(timestamp, true)],
                ...(row.cause ? causeItems({ ...row.cause, message }, row.replayedTo) : []),
              ]}
            />
            <Tabs label="Format" tabs={tabs} value={format} onChange={setFormat}>
              {field("Key", key)}
              {field("Value", value)}
            </Tabs>
            {headers.length > 0 && (
              <div className="records-headers">
                <Table
                  label="Headers"
                  rows={headers}
                  rowKey={(header) => header.index}
                  maxHeight="240px"
                  columns={[
                    {
                      header: "Header",
                      width: "30%",
                      cell: (header) => <PayloadCell payload={header.key} format="auto" none="null" />,
                    },
                    {
                      header: "Value",
                      cell: (header) => <PayloadCell payload={header.value} format={format} none="null" />,
                    },
                  ]}
                />
              </div>
            )}
            {actions && <div className="row end">{actions(row)}</div>}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}
