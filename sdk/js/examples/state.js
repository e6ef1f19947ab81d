// Runs the command in each record's value on the store, and emits the result. See "State vectors" in the ABI.
/* global wasmill */

const state = wasmill.state;

export function transform(record, out) {
  if (record.isTimer) return out.keepValue(`timer ${record.timestamp}`);
  const { key, value } = record;
  const [command] = value.split(" ", 1);
  const argument = value.slice(command.length + 1);
  switch (command) {
    case "get":
      return out.keepValue(state.get(key) ?? "none");
    case "put":
      return state.put(key, argument);
    case "expire":
      return state.put(key, "expiring", Number(argument));
    case "delete":
      return state.delete(key);
    case "range":
      for (const [k, v] of state.range(key, argument)) out.keepValue(`${k}=${v}`);
      return;
    case "time":
      return out.keepValue(String(state.time()));
    case "set":
      return state.setTimer(key, Number(argument));
    case "unset":
      return state.deleteTimer(key, Number(argument));
  }
  state.put(key, "undone");
  if (command !== "reject") throw new Error("unknown command");
  out.reject(1, "rejected");
}
