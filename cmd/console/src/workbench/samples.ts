import { path, request, type Int, type PartitionState, type Topic } from "../api";
import type { KeyValue } from "../records/payload";

/** A record as the API returns it with `text`: keys and values are exact strings, or Base64 if they are not UTF-8. */
export interface Contents extends KeyValue {
  timestamp: string | Int | null;
  headers?: KeyValue[];
  /** The value as JSON, if it has a registered schema. Only for display. */
  decoded?: string;
}

export interface Sample {
  label: string;
  /** Present if there are several inputs. */
  topic?: string;
  partition: number;
  record: Contents;
}

export interface Samples {
  samples: Sample[];
  /** What the samples leave out. */
  omissions: string[];
}

type Fetched = Contents & { partition: number; offset: Int };

const maxPartitions = 8;
const maxRecordSize = 64 << 10;

/** Copies the fields that a transform sees. */
export function contentsOf({ timestamp, key, key_b64, value, value_b64, headers }: Contents): Contents {
  return { timestamp, key, key_b64, value, value_b64, headers };
}

function sizeOf(record: Contents): number {
  const parts = [record, ...(record.headers ?? [])].flatMap((p) => [p.key, p.key_b64, p.value, p.value_b64]);
  return parts.reduce((sum, part) => sum + (part?.length ?? 0), 0);
}

/** Reads about `count` of a topic's newest records. Those of a partition are in offset order, as a stage would get them. */
export async function loadSamples(topic: string, count: number): Promise<Samples> {
  const state = (await request<Topic>(path`/v1/topics/${topic}`)).partition_state ?? [];
  const filled = state.filter((p) => p.high_watermark > p.log_start_offset);
  const chosen = filled.slice(0, maxPartitions);
  const each = Math.max(1, Math.floor(count / chosen.length));
  const fetched = (await Promise.all(chosen.map((p) => newest(topic, p, each)))).flat();
  const usable = fetched.filter((r) => sizeOf(r) <= maxRecordSize);
  const omissions = [];
  if (chosen.length < filled.length)
    omissions.push(`The samples come from ${chosen.length} of ${filled.length} partitions.`);
  if (usable.length < fetched.length)
    omissions.push(`Records over 64 KiB are not previewed: ${fetched.length - usable.length} skipped.`);
  const sample = (r: Fetched) => ({
    label: `${r.partition}:${r.offset}`,
    partition: r.partition,
    record: contentsOf(r),
  });
  return { samples: inTimeOrder(usable, (r) => [r.partition, timeOf(r)]).map(sample), omissions };
}

/** Offsets have gaps after filtering, compaction and transactions, so the range grows until it has records. */
async function newest(topic: string, p: PartitionState, count: number): Promise<Fetched[]> {
  for (let range = BigInt(count); ; range *= 16n) {
    const back = BigInt(p.high_watermark) - range;
    const atStart = back <= p.log_start_offset;
    const { records } = await request<{ records: Fetched[] }>(
      path`/v1/topics/${topic}/partitions/${p.partition}/records`,
      {
        query: { offset: atStart ? "earliest" : back, limit: count, text: true, max_bytes: 4 << 20 },
      },
    );
    if (records.length > 0 || atStart) return records;
  }
}

/** The timestamp of a record in Unix milliseconds. */
export function timeOf({ timestamp }: Contents): number {
  return typeof timestamp === "string" ? Date.parse(timestamp) : Number(timestamp);
}

/** Merges the records of partitions by time. Those of one partition keep their order. */
export function inTimeOrder<T>(records: T[], placeOf: (record: T) => [partition: number, time: number]): T[] {
  const latest = new Map<number, number>();
  const timed = records.map((record) => {
    const [partition, time] = placeOf(record);
    const reached = Math.max(time, latest.get(partition) ?? time);
    latest.set(partition, reached);
    return { record, reached };
  });
  return timed.sort((a, b) => a.reached - b.reached).map(({ record }) => record);
}

/** Merges the samples of several topics in time order. `each` has those of each topic. */
export function mergeSamples(topics: string[], each: Samples[]): Samples {
  if (each.length === 1 && each[0]) return each[0];
  const samples = each.flatMap(({ samples }, i) =>
    samples.map((sample) => ({ ...sample, topic: topics[i], label: `${topics[i]} ${sample.label}` })),
  );
  return {
    samples: samples.sort((a, b) => timeOf(a.record) - timeOf(b.record)),
    omissions: each.flatMap(({ omissions }, i) => omissions.map((text) => `${topics[i]}: ${text}`)),
  };
}

const maxTypedSamples = 100;

/** Makes one sample of each line. */
export function typedSamples(text: string, timestamp: string): Samples {
  const lines = text
    .split("\n")
    .map((value, i) => ({ label: `line ${i + 1}`, partition: 0, record: { timestamp, key: null, value } }));
  const samples = lines.filter(({ record }) => record.value.trim() !== "");
  const omissions = samples.length > maxTypedSamples ? [`Only the first ${maxTypedSamples} lines are previewed.`] : [];
  return { samples: samples.slice(0, maxTypedSamples), omissions };
}
