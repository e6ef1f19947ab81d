// Replaces each record's key with its authenticated producer, and rejects anonymous records.
/* global wasmill */

export const fields = [];

export function transform(record, out) {
  const principal = wasmill.principal();
  if (principal === null) out.reject(1, "the producer is anonymous");
  else out.emit({ key: principal });
}
