"""Writes the rows of queries as JSON lines: expected.py SQL EVENTS DIRECTORY QUERY..."""

import sys
from pathlib import Path

import duckdb

sql, events, directory, *queries = sys.argv[1:]
db = duckdb.connect(Path(directory, "expected.duckdb"))
db.execute("SET enable_progress_bar = false")
db.execute("SET autoinstall_known_extensions = false")
db.execute("SET VARIABLE events = ?", [events])
db.execute(sql)
for query in queries:
    db.execute(f"COPY (FROM {query}) TO ? (FORMAT json)", [str(Path(directory, f"{query}.json"))])
