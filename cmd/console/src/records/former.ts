// Finds the topics that hold a topic's dead letters after the stages that wrote them have been removed.
import type { Topic } from "../api";
import { fetchPage } from "./fetch";
import { currentRanges } from "./replay";

// These bound the requests of one search. The user can select any other topic.
const maxTopics = 12;
const maxPartitions = 4;
const newestRecords = 20;

const usualName = /dead|dl[qt]|fail|reject|bad|err|invalid/i;

async function hasLettersOf(source: string, topic: string, signal: AbortSignal): Promise<boolean> {
  const ranges = (await currentRanges(topic)).filter(({ start, end }) => start < end);
  for (const { partition, start, end } of ranges.slice(0, maxPartitions)) {
    const offset = String(end - start > newestRecords ? end - BigInt(newestRecords) : start);
    const query = { partition, offset, limit: newestRecords, signal };
    const { records } = await fetchPage({ topic, deadLetters: true }, query);
    if (records.some(({ cause }) => cause?.topic === source)) return true;
  }
  return false;
}

/** Samples the newest records of the likeliest topics. A topic that cannot be read is left out. */
export async function findFormerDeadLetterTopics(source: string, all: Topic[], signal: AbortSignal): Promise<string[]> {
  const score = (name: string) => 2 * Number(usualName.test(name)) + Number(name.includes(source));
  const names = all
    .filter(({ name, records }) => name !== source && records > 0)
    .map(({ name }) => name)
    .sort((a, b) => score(b) - score(a))
    .slice(0, maxTopics);
  const found = await Promise.all(names.map((name) => hasLettersOf(source, name, signal).catch(() => false)));
  return names.filter((_, i) => found[i]);
}
