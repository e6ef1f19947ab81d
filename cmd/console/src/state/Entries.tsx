import { useMemo, useState } from "react";
import type { DerivationState } from "../api";
import { payloadOf, type KeyValue } from "../records/payload";
import { PayloadBlock, PayloadCell } from "../records/PayloadView";
import { Button, Dialog, Empty, Table } from "../ui";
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

export function Entries({ state }: { state: DerivationState }) {
  const [open, setOpen] = useState<KeyValue>();
  const rows = useMemo(
    () =>
      state.partitions.flatMap(({ partition, entries }) =>
        entries.map((entry, n) => ({
          id: `${partition}:${n}`,
          partition,
          entry,
          key: payloadOf(entry, "key", maxCellBytes),
          value: payloadOf(entry, "value", maxCellBytes),
        })),
      ),
    [state],
  );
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
          { header: "Key", cell: (row) => <PayloadCell payload={row.key} format="auto" none="empty" />, width: "30%" },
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
