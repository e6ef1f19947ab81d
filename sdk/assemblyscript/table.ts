// Reads lookup tables: compacted topics that the stage names in its tables option, or in the "table" key of its
// configuration. A module that calls tableGet needs the tables capability.

import { Bytes } from "./wasmill";
import * as host from "./wasmill_v1";

const SMALL = 256;
const small = memory.data(SMALL);

/**
 * The row with a key, or null if it is missing or deleted, or if the key is null. A row with a registered schema is
 * returned as JSON.
 */
export function tableGet(table: Bytes, key: Bytes): Bytes | null {
  const n = key.isNull ? -1 : host.table_get(table.ptr, table.length, key.ptr, key.length, small, SMALL);
  if (n < 0) return null;
  const row = new Uint8Array(n);
  if (n <= SMALL) memory.copy(row.dataStart, small, n);
  else host.table_get(table.ptr, table.length, key.ptr, key.length, row.dataStart, n);
  return Bytes.from(row);
}
