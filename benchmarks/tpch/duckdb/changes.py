"""A seeded stream of inserts, updates and deletes of the TPC-H tables."""

import random
from collections.abc import Iterator
from itertools import count
from typing import Any

type Row = dict[str, Any]
type Change = tuple[str, str, Row | None]  # the table, the key, and the new row

PRIMARY_KEYS = {
    "region": ["r_regionkey"],
    "nation": ["n_nationkey"],
    "supplier": ["s_suppkey"],
    "customer": ["c_custkey"],
    "part": ["p_partkey"],
    "partsupp": ["ps_partkey", "ps_suppkey"],
    "orders": ["o_orderkey"],
    "lineitem": ["l_orderkey", "l_linenumber"],
}
# Those that are not part of a primary key, with the tables that they refer to.
FOREIGN_KEYS = {
    "nation": {"n_regionkey": "region"},
    "supplier": {"s_nationkey": "nation"},
    "customer": {"c_nationkey": "nation"},
    "orders": {"o_custkey": "customer"},
    "lineitem": {"l_partkey": "part", "l_suppkey": "supplier"},
}
BRAZIL, CANADA, FRANCE, GERMANY, CHINA, SAUDI_ARABIA = NATIONS = 2, 3, 6, 7, 18, 20
# The queries name these rows. Each round restores them at its end, or the results would be empty.
NAMED_ROWS = {"nation": NATIONS, "region": (1, 2, 3)}
# Small tables have few rows that the queries select. Each round gives these values to some more.
SELECTED_VALUES: dict[str, list[Row]] = {
    "supplier": [*({"s_nationkey": n} for n in NATIONS), {"s_comment": "Customer slyly Complaints"}],
    "customer": [{"c_nationkey": n} for n in (FRANCE, GERMANY, CHINA)],
    "part": [
        {"p_size": 15, "p_type": "SMALL PLATED BRASS"},
        {"p_type": "ECONOMY ANODIZED STEEL"},
        {"p_name": "forest green lace"},
        {"p_brand": "Brand#12", "p_container": "SM CASE", "p_size": 3},
        {"p_brand": "Brand#23", "p_container": "MED BOX", "p_size": 9},
        {"p_brand": "Brand#34", "p_container": "LG PACK", "p_size": 14},
    ],
}


def key_of(table: str, row: Row) -> str:
    return ":".join(str(row[column]) for column in PRIMARY_KEYS[table])


class Stream:
    """Yields changes, and keeps the current rows. It does not preserve referential integrity."""

    def __init__(self, generated: dict[str, list[Row]], seed: int):
        self.generated = generated
        self.random = random.Random(seed)
        self.rows: dict[str, dict[str, Row]] = {table: {} for table in generated}
        self.changed: dict[str, list[Row]] = {table: [] for table in generated}
        self.new_ids = count(10_000_000)

    def load(self) -> Iterator[Change]:
        """Inserts the generated rows in a random order, so that many precede the rows that they refer to."""
        rows = [(table, row) for table, rows in self.generated.items() for row in rows]
        self.random.shuffle(rows)
        for table, row in rows:
            yield self.put(table, row)

    def round(self) -> Iterator[Change]:
        """Makes a change for about a tenth of the rows, and for more of those in small tables."""
        steps: list[tuple[str, Row | None]] = []
        for table, rows in self.generated.items():
            steps += [(table, None)] * (len(rows) // 10 + 4)
            steps += [(table, values) for values in SELECTED_VALUES.get(table, [])] * (len(rows) // 100 + 2)
        self.random.shuffle(steps)
        for table, values in steps:
            yield self.change(table, values)
        for table, keys in NAMED_ROWS.items():
            for key in keys:
                yield self.put(table, self.generated[table][key])

    def put(self, table: str, row: Row) -> Change:
        key = key_of(table, row)
        self.rows[table][key] = row
        return table, key, row

    def change(self, table: str, values: Row | None) -> Change:
        # A third of the changes affect a row again. That also deletes rows twice, and brings deleted rows back.
        again = self.changed[table] and self.random.random() < 1 / 3
        row = self.random.choice(self.changed[table] if again else self.generated[table])
        row = self.rows[table].get(key_of(table, row), row)
        kind = self.random.choices(["delete", "insert", "refer", "update"], [2, 2, 3, 3])[0]
        if values:
            row = row | values
        elif kind == "delete":
            self.changed[table].append(row)
            self.rows[table].pop(key_of(table, row), None)
            return table, key_of(table, row), None
        elif kind == "insert":
            new_id = self.pick_id("supplier") if table == "partsupp" else next(self.new_ids)
            row = row | self.other_values(table) | {PRIMARY_KEYS[table][-1]: new_id}
        elif kind == "refer" and table in FOREIGN_KEYS:
            column, target = self.random.choice(list(FOREIGN_KEYS[table].items()))
            row = row | {column: None if self.random.random() < 0.05 else self.pick_id(target)}
        else:
            row = row | self.other_values(table)
        self.changed[table].append(row)
        return self.put(table, row)

    def other_values(self, table: str) -> Row:
        """Returns about half the columns of a generated row, without its primary key."""
        other = self.random.choice(self.generated[table])
        return {c: value for c, value in other.items() if c not in PRIMARY_KEYS[table] and self.random.random() < 0.5}

    def pick_id(self, table: str) -> int:
        """Returns the id of a row, which may be new or deleted."""
        rows = self.changed[table] if self.changed[table] and self.random.random() < 0.5 else self.generated[table]
        return self.random.choice(rows)[PRIMARY_KEYS[table][0]]
