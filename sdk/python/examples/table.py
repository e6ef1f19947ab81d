"""Replaces each record's value with the row that a table has for its key, and drops records without a row."""

import wasmill

table = ""


def init(config: dict) -> None:
    global table
    if "table" not in config:
        raise ValueError('the configuration needs a "table"')
    table = config["table"]


@wasmill.fields("key")
def transform(record: wasmill.Record, out: wasmill.Output) -> None:
    row = wasmill.table.get_bytes(table, record.key_bytes)
    if row is not None:
        out.keep_value(row)
