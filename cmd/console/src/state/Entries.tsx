import { useMemo, useState } from "react";
import type { DerivationState, JoinRecord, StatePartition } from "../api";
import { payloadOf, type KeyValue } from "../records/payload";
import { PayloadBlock, PayloadCell } from "../records/PayloadView";
import { Button, Dialog, Empty, formatTime, Table, type Column } from "../ui";
import "../records/records.css";

const maxCellBytes = 256;
const maxDialogBytes = 128 << 10;

function EntryDialog({ entry, onClose }: { entry: KeyValue; onClose: () => void }) {
  return (
    <Dialog wide title="State entry" onClose={onClose}>
      {(["key", "value"] as const).map((field) => {
        const payload = payloadOf(entry, field, maxDialogBytes);
        const label = field === "key" ? "Key" : "Value";
        return (
          <div key={field} className="records-field">
            <h3>{label}</h3>
            {payload && <PayloadBlock payload={payload} format="auto" label={label} />}
          </div>
        );
      })}
    </Dialog>
  );
}

interface Row {
  partition: number;
  entry: KeyValue;
  /** Of a record in a join. */
  record?: JoinRecord & { topic?: string };
}

/** An entry of a join has any number of records, and each is a row. */
function rowsOf({ partition, entries }: StatePartition): Row[] {
  return entries.flatMap((entry): Row[] => {
    if (!entry.join) return [{ partition, entry }];
    const { topic, key, key_b64, records = [] } = entry.join;
    return records.map((record) => ({
      partition,
      entry: { key, key_b64, value: record.value },
      record: { ...record, topic },
    }));
  });
}

const joinColumns: Column<Row>[] = [
  { header: "Input", cell: (row) => row.record?.topic, width: "15%" },
  { header: "Time", cell: (row) => row.record && formatTime(Number(row.record.timestamp_ms)), width: "190px" },
  { header: "Status", cell: (row) => row.record?.status, width: "110px" },
];

export function Entries({ state }: { state: DerivationState }) {
  const [open, setOpen] = useState<KeyValue>();
  const rows = useMemo(
    () =>
      state.partitions.flatMap(rowsOf).map((row, id) => ({
        ...row,
        id,
        key: payloadOf(row.entry, "key", maxCellBytes),
        value: payloadOf(row.entry, "value", maxCellBytes),
      })),
    [state],
  );
  const join = rows.some((row) => row.record);
  return (
    <>
      <Table
        label="Entries"
        rows={rows}
        rowKey={(row) => row.id}
        maxHeight="55vh"
        empty={<Empty title="No entries">No key matches as of the last checkpoint.</Empty>}
        columns={[
          { header: "Partition", cell: (row) => row.partition, width: "100px" },
          {
            header: "Key",
            cell: (row) => <PayloadCell payload={row.key} format="auto" none="empty" />,
            width: join ? "15%" : "30%",
          },
          ...(join ? joinColumns : []),
          { header: "Value", cell: (row) => <PayloadCell payload={row.value} format="auto" none="empty" /> },
          {
            header: "",
            cell: (row) => (
              <Button small variant="ghost" aria-haspopup="dialog" onClick={() => setOpen(row.entry)}>
                Open
              </Button>
            ),
            numeric: true,
            width: "90px",
          },
        ]}
      />
      {open && <EntryDialog entry={open} onClose={() => setOpen(undefined)} />}
    </>
  );
}
