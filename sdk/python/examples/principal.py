"""Replaces each record's key with its authenticated producer, and rejects anonymous records."""

import wasmill


@wasmill.fields()
def transform(record: wasmill.Record, out: wasmill.Output) -> None:
    principal = wasmill.principal()
    if principal is None:
        out.reject(1, "the producer is anonymous")
    else:
        out.emit(key=principal)
