// Replaces each record's value with the row that a table has for its key, and drops records without a row.

import { tableGet } from "../table";
import { Bytes, KEY, Output, Record, config, register } from "../wasmill";
export { wasmill_alloc, wasmill_fields_v1, wasmill_init_v1, wasmill_process_v1 } from "../wasmill";

let table = new Bytes();

register(
  KEY,
  (r: Record, out: Output): void => {
    const row = tableGet(table, r.key);
    if (row !== null) out.keepValue(row);
  },
  (): string | null => {
    const name = config("table");
    if (name === null) return 'the configuration needs a "table"';
    table = Bytes.of(name);
    return null;
  },
);
