"""Writes rounds of changes, each with the results that follow it: workload.py DIRECTORY SCALE SEED ROUNDS FIRST

DIRECTORY/N.changes has one JSON object for each change, and DIRECTORY/N.results one for each query. The rounds
before FIRST have no results.
"""

import json
import subprocess
import sys
from pathlib import Path

import duckdb
from changes import PRIMARY_KEYS, Stream

directory, scale, seed, rounds, first = sys.argv[1:]
generator = Path(sys.executable).with_name("tpchgen-cli")
subprocess.run([generator, "parquet", "--quiet", "--scale-factor", scale, "--output-dir", directory], check=True)

db = duckdb.connect()
db.execute("SET enable_progress_bar = false")
db.execute("SET autoinstall_known_extensions = false")


def json_rows(relation: str) -> list[str]:
    return [row for (row,) in db.execute(f"SELECT to_json(r)::VARCHAR FROM {relation} r").fetchall()]


def column_types(relation: str) -> dict[str, str]:
    return {name: kind for name, kind, *_ in db.execute(f"DESCRIBE {relation}").fetchall()}


for table in PRIMARY_KEYS:
    db.execute(f"CREATE TABLE {table} AS FROM read_parquet(?)", [str(Path(directory, f"{table}.parquet"))])
db.execute(Path(__file__).with_name("queries.sql").read_text())
db.execute("CREATE TABLE changes (position BIGINT, topic VARCHAR, key VARCHAR, value JSON)")
# A float keeps the digits of a price, because Python only copies it.
stream = Stream({table: [json.loads(row) for row in json_rows(table)] for table in PRIMARY_KEYS}, int(seed))

position = 0
for n in range(int(rounds)):
    path = Path(directory, f"{n}.changes")
    with path.open("w") as file:
        for topic, key, value in [*(stream.load() if n == 0 else []), *stream.round()]:
            position += 1
            change = {"position": position, "topic": topic, "key": key} | ({"value": value} if value else {})
            print(json.dumps(change, separators=(",", ":")), file=file)

    # The tables follow from the file that the brokers get.
    db.execute("INSERT INTO changes FROM read_ndjson(?, columns = ?)", [str(path), column_types("changes")])
    if n < int(first):
        continue
    for table in PRIMARY_KEYS:
        db.execute(f"TRUNCATE {table}")
        db.execute(
            f"""INSERT INTO {table} SELECT unnest(from_json_strict(value, '{json.dumps(column_types(table))}'))
            FROM (FROM changes WHERE topic = ? QUALIFY position = max(position) OVER (PARTITION BY key))
            WHERE value IS NOT NULL""",
            [table],
        )
    with Path(directory, f"{n}.results").open("w") as file:
        for query in (f"q{i}" for i in range(1, 23)):
            floats = [name for name, kind in column_types(query).items() if kind == "DOUBLE"]
            print(f'{{"query":"{query}","floats":{json.dumps(floats)},"rows":[{",".join(json_rows(query))}]}}', file=file)
