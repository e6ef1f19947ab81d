export function transform(record, out) {
  if (`${record.topic}` !== "") out.keep();
}
