import type { Group } from "../api";
import { Badge } from "../ui";

const tones = { empty: "neutral", rebalancing: "warning", stable: "success" } as const;

export function GroupState({ state }: Pick<Group, "state">) {
  return <Badge tone={tones[state]}>{state}</Badge>;
}
