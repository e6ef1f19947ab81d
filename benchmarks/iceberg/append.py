"""Appends the rows of a table to new tables with PyIceberg. See launch.IcebergScript."""

import json
import sys
import time
import traceback

import pyarrow as pa
from pyiceberg.catalog.rest import RestCatalog

CATALOG = RestCatalog("benchmark", **json.loads(sys.argv[1]))


class Appender:
    def load(self, name: str) -> int:
        """Reads the rows to append, and returns their number."""
        self.model = CATALOG.load_table(name)
        self.arrow = self.model.scan().to_arrow().combine_chunks()
        self.rows = self.arrow.to_pylist()
        return len(self.rows)

    def append(self, name: str, convert: bool) -> float:
        """Returns the seconds that an append takes. With convert, it starts from Python objects."""
        table = CATALOG.create_table(name, self.model.schema(), partition_spec=self.model.spec())
        schema = table.schema().as_arrow()  # with the field ids of the new table
        arrow = self.arrow.cast(schema)
        began = time.perf_counter()
        table.append(pa.Table.from_pylist(self.rows, schema=schema) if convert else arrow)
        return time.perf_counter() - began

    def count(self, name: str) -> int:
        return CATALOG.load_table(name).scan().count()


appender = Appender()
for line in sys.stdin:
    function, *arguments = json.loads(line)
    try:
        response = {"result": getattr(appender, function)(*arguments)}
    except Exception:
        response = {"error": traceback.format_exc()}
    print(json.dumps(response), flush=True)
