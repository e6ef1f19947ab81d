// Replaces each record's value with the row that a table has for its key, and drops records without a row.
/* global wasmill */

export const fields = ["key"];

let table;

export function init(config) {
  if (!config.table) throw new Error('the configuration needs a "table"');
  table = config.table;
}

export function transform(record, out) {
  const row = wasmill.table.getBytes(table, record.keyBytes);
  if (row !== null) out.keepValue(row);
}
