"""Runs the command in each record's value on the store, and emits the result. See "State vectors" in the ABI."""

from wasmill import Output, Record, state


def transform(record: Record, out: Output) -> None:
    if record.is_timer:
        out.keep_value(f"timer {record.timestamp}")
        return
    key = record.key
    command, _, argument = record.value.partition(" ")
    match command:
        case "get":
            value = state.get(key)
            out.keep_value("none" if value is None else value)
        case "put":
            state.put(key, argument)
        case "expire":
            state.put(key, "expiring", ttl_ms=int(argument))
        case "delete":
            state.delete(key)
        case "range":
            for k, v in state.range(key, argument):
                out.keep_value(f"{k}={v}")
        case "time":
            out.keep_value(state.time())
        case "set":
            state.set_timer(key, int(argument))
        case "unset":
            state.delete_timer(key, int(argument))
        case _:
            state.put(key, "undone")
            if command != "reject":
                raise ValueError("unknown command")
            out.reject(1, "rejected")
