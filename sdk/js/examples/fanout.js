// Sends a copy of each record to every topic of a list, and keeps it. It reads no part of the records.
//
// Configuration: {"topics": ["audit", "search"]}

export const fields = ["timestamp"];

let topics;

export function init(config) {
  if (!config.topics) throw new Error('the configuration needs a list of "topics"');
  topics = config.topics;
}

export function transform(record, out) {
  out.keep();
  for (const topic of topics) out.route(topic);
}
