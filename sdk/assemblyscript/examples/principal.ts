// Replaces each record's key with its authenticated producer, and rejects anonymous records.

import { Bytes, Emission, Output, Record, principal, register } from "../wasmill";
export { wasmill_alloc, wasmill_fields_v1, wasmill_init_v1, wasmill_process_v1 } from "../wasmill";

register(0, (_: Record, out: Output): void => {
  const name = principal();
  if (name.length == 0) {
    out.reject(1, "the producer is anonymous");
    return;
  }
  const e = new Emission();
  e.key = Bytes.of(name);
  out.emit(e);
});
