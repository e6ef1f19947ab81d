// The position, partition and filter of a record list, which are kept in the URL.
import { useEffect, useState } from "react";
import { useSearchParam } from "../ui";
import type { Selection } from "./reader";

export const starts = { live: "Live tail", earliest: "Beginning", offset: "Offset", time: "Time" };

const maxOffset = 2n ** 63n - 1n;
const typingPause = 300;

export type Choice = Pick<Selection, "start" | "partition" | "filter" | "where">;

function parseStart(from: string, offset: string, time: string): Selection["start"] | Error {
  if (from === "live" || from === "earliest") return from;
  if (from === "offset") {
    const valid = /^\d+$/.test(offset) && BigInt(offset) <= maxOffset;
    return valid ? BigInt(offset) : new Error(`Enter an offset from 0 to ${maxOffset}.`);
  }
  if (from !== "time") return new Error("Select a start position.");
  return Number.isNaN(Date.parse(time)) ? new Error("Enter a date and time.") : new Date(time).toISOString();
}

function useDebounced(value: string): string {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), typingPause);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

export function useSelection() {
  const params = {
    from: useSearchParam("from", "live"),
    offset: useSearchParam("offset", "0"),
    time: useSearchParam("time"),
    partition: useSearchParam("partition"),
    filter: useSearchParam("q"),
    where: useSearchParam("where"),
    format: useSearchParam("format", "auto"),
  };
  const filter = useDebounced(params.filter[0]);
  const where = useDebounced(params.where[0]).trim() || undefined;
  const start = parseStart(params.from[0], params.offset[0].trim(), params.time[0]);
  const [partition] = params.partition;
  let choice: Choice | Error = new Error("Select a partition.");
  if (start instanceof Error) choice = start;
  else if (/^\d*$/.test(partition))
    choice = { start, filter, where, partition: partition ? Number(partition) : undefined };
  return { params, choice };
}
