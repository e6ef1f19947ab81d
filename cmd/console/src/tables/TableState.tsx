import type { Table as LookupTable } from "../api";
import { Badge, type Tone } from "../ui";

const states: Partial<Record<string, [string, Tone]>> = {
  ready: ["Ready", "success"],
  loading: ["Loading", "warning"],
  stale: ["Stale", "warning"],
  over_quota: ["Over quota", "danger"],
  failed: ["Failed", "danger"],
};

export function TableState({ table }: { table: LookupTable }) {
  const [label, tone] = states[table.state] ?? ["Unknown", "warning"];
  return (
    <Badge tone={tone} title={table.error}>
      {label}
    </Badge>
  );
}
