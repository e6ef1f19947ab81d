// Runs the command in each record's value on the store, and emits the result. See "State vectors" in the ABI.

import { StateRange, deleteTimer, setTimer, stateDelete, stateGet, statePut, stateTime } from "../state";
import { Bytes, KEY, Output, Record, VALUE, register } from "../wasmill";
export { wasmill_alloc, wasmill_fields_v1, wasmill_init_v1, wasmill_process_v1 } from "../wasmill";

register(KEY | VALUE, (r: Record, out: Output): void => {
  if (r.isTimer) {
    out.keepValue(Bytes.of("timer " + r.timestamp.toString()));
    return;
  }
  const text = r.value.toString();
  const space = text.indexOf(" ");
  const command = space < 0 ? text : text.substring(0, space);
  const argument = space < 0 ? "" : text.substring(space + 1);
  if (command == "get") {
    const value = stateGet(r.key);
    out.keepValue(value ? value : Bytes.of("none"));
  } else if (command == "put") {
    statePut(r.key, Bytes.of(argument));
  } else if (command == "expire") {
    statePut(r.key, Bytes.of("expiring"), i64.parse(argument));
  } else if (command == "delete") {
    stateDelete(r.key);
  } else if (command == "range") {
    const range = new StateRange(r.key, Bytes.of(argument));
    while (range.next()) out.keepValue(Bytes.of(range.key.toString() + "=" + range.value.toString()));
  } else if (command == "time") {
    out.keepValue(Bytes.of(stateTime().toString()));
  } else if (command == "set") {
    setTimer(r.key, i64.parse(argument));
  } else if (command == "unset") {
    deleteTimer(r.key, i64.parse(argument));
  } else {
    statePut(r.key, Bytes.of("undone"));
    if (command != "reject") throw new Error("unknown command");
    out.reject(1, "rejected");
  }
});
