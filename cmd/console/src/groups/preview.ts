// Predicts the result of an offset reset. The API has no dry run for it.
import { path, request, type FetchedRecords, type GroupReset, type Int, type PartitionState, type Topic } from "../api";
import { isReadable } from "../topics/Partitions";

export interface Target {
  partition: number;
  offset: bigint;
  lag: bigint;
}

async function resolve({ topic, to }: GroupReset, state: PartitionState, signal: AbortSignal): Promise<Int> {
  if (to === "earliest") return state.log_start_offset;
  if (to === "latest") return state.high_watermark;
  if (/^\d+$/.test(to)) return BigInt(to);
  const { records, next_offset } = await request<FetchedRecords>(
    path`/v1/topics/${topic}/partitions/${state.partition}/records`,
    { query: { offset: to, limit: 1, max_bytes: 1, text: true }, signal },
  );
  return records[0]?.offset ?? next_offset;
}

export async function previewReset(reset: GroupReset, signal: AbortSignal): Promise<Target[]> {
  const topic = await request<Topic>(path`/v1/topics/${reset.topic}`, { signal });
  const targets: Target[] = [];
  for (const state of topic.partition_state ?? []) {
    if (reset.partitions?.includes(state.partition) === false) continue;
    if (!isReadable(state)) throw new Error(`Partition ${state.partition} is unavailable.`);
    const [start, end] = [BigInt(state.log_start_offset), BigInt(state.high_watermark)];
    const wanted = BigInt(await resolve(reset, state, signal));
    const offset = wanted < end ? wanted : end;
    targets.push({ partition: state.partition, offset, lag: end - (offset > start ? offset : start) });
  }
  return targets;
}
