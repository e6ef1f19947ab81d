// Finds the topics that hold a topic's dead letters. A skip can name any topic, and stages can have been removed.
import type { Topic } from "../api";
import { fetchPage } from "./fetch";
import { currentRanges } from "./replay";
import { rowOf } from "./row";

// These bound the requests of one search. The user can select any other topic.
const maxGuesses = 12;
const maxPartitions = 4;
const newestRecords = 20;

const usualName = /dead|dl[qt]|fail|reject|bad|err|invalid/i;

/** The times of the newest dead letters in a topic that came from source. In source itself, all dead letters count. */
async function letterTimes(source: string, topic: string, signal: AbortSignal): Promise<number[]> {
  const ranges = (await currentRanges(topic)).filter(({ start, end }) => start < end);
  const times = [];
  for (const { partition, start, end } of ranges.slice(0, maxPartitions)) {
    const offset = String(end - start > newestRecords ? end - BigInt(newestRecords) : start);
    const query = { partition, offset, limit: newestRecords, signal };
    const { records } = await fetchPage({ topic, deadLetters: true }, query);
    for (const { cause, timestamp = 0 } of records.map(rowOf)) {
      if (cause && (topic === source || cause.topic === source))
        times.push(typeof timestamp === "string" ? Date.parse(timestamp) : Number(timestamp));
    }
  }
  return times;
}

/**
 * Returns the topics with dead letters of source, the one with the newest letter first, and then the other configured ones.
 * It samples the configured topics and the likeliest others. A topic that cannot be read counts as empty.
 */
export async function findLetterTopics(
  source: string,
  configured: string[],
  all: Topic[],
  signal: AbortSignal,
): Promise<string[]> {
  const score = (name: string) => 2 * Number(usualName.test(name)) + Number(name.includes(source));
  const guesses = all
    .filter(({ name, records }) => records > 0 && !configured.includes(name))
    .map(({ name }) => name)
    .sort((a, b) => score(b) - score(a))
    .slice(0, maxGuesses);
  const sampled = await Promise.all(
    [...configured, ...guesses].map(async (name) => ({
      name,
      newest: Math.max(...(await letterTimes(source, name, signal).catch(() => []))),
    })),
  );
  const holders = sampled.filter(({ newest }) => newest > -Infinity).sort((a, b) => b.newest - a.newest);
  return [...new Set([...holders.map(({ name }) => name), ...configured])];
}
