// Sends a copy of each record to every topic of a list, and keeps it. It reads no part of the records.
//
// Configuration: {"topics": ["audit", "search"]}

import { Bytes, Output, Record, TIMESTAMP, config, register } from "../wasmill";
import { JsonItems, textOf } from "../json";
export { wasmill_alloc, wasmill_fields_v1, wasmill_init_v1, wasmill_process_v1 } from "../wasmill";

const topics: string[] = [];

function init(_: string): string | null {
  const list = config("topics");
  if (list === null) return 'the configuration needs a list of "topics"';
  const all = new JsonItems(Bytes.of(list));
  while (all.next()) topics.push(textOf(all.value));
  return all.invalid ? '"topics" is no list' : null;
}

function transform(_: Record, out: Output): void {
  out.keep();
  for (let i = 0; i < topics.length; i++) out.route(topics[i]);
}

register(TIMESTAMP, transform, init);
