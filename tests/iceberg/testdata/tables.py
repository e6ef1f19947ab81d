"""Reads tables with PyIceberg and DuckDB, and changes them as another writer. See launch.IcebergScript."""

import datetime
import decimal
import importlib.util
import json
import pathlib
import sys
import traceback
import uuid
from typing import Any

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.io.pyarrow import _dataframe_to_data_files
from pyiceberg.table import Table
from pyiceberg.types import IcebergType, ListType, MapType, StructType

PROPERTIES = json.loads(sys.argv[1])
CATALOG = RestCatalog("test", **PROPERTIES)


def connect() -> duckdb.DuckDBPyConnection:
    db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    for name in ("httpfs", "avro", "iceberg"):
        package = pathlib.Path(importlib.util.find_spec(f"duckdb_extension_{name}").origin).parent
        db.execute(f"LOAD '{next(package.rglob(f'{name}.duckdb_extension'))}'")
    db.execute(f"""CREATE SECRET (TYPE s3, URL_STYLE 'path', USE_SSL false, REGION '{PROPERTIES["s3.region"]}',
        ENDPOINT '{PROPERTIES["s3.endpoint"].removeprefix("http://")}',
        KEY_ID '{PROPERTIES["s3.access-key-id"]}', SECRET '{PROPERTIES["s3.secret-access-key"]}')""")
    return db


DUCKDB = connect()


def text(value: object) -> str:
    """Converts the values that JSON lacks."""
    if isinstance(value, bytes):
        return "b:" + value.decode("latin-1")
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return value.astimezone(datetime.UTC).isoformat().replace("+00:00", "Z")
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, decimal.Decimal | uuid.UUID):
        return str(value)
    raise TypeError(type(value))


def type_name(t: IcebergType) -> str:
    if isinstance(t, StructType):
        return "struct<" + ", ".join(f"{f.name} {type_name(f.field_type)}" for f in t.fields) + ">"
    if isinstance(t, ListType):
        return f"list<{type_name(t.element_type)}>"
    if isinstance(t, MapType):
        return f"map<{type_name(t.key_type)}, {type_name(t.value_type)}>"
    return str(t)


def read(name: str, where: str) -> dict[str, Any]:
    """Returns the rows that each program finds for a condition that both understand."""
    table = CATALOG.load_table(name)
    scan = table.scan(row_filter=where)
    namespace, _, last = name.rpartition(".")
    DUCKDB.execute(f"""ATTACH '' AS catalog (TYPE iceberg, ENDPOINT '{PROPERTIES["uri"]}',
        AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')""")
    try:
        second = DUCKDB.sql(f'FROM catalog."{namespace}"."{last}" WHERE {where}').to_arrow_table()
    finally:
        DUCKDB.execute("DETACH catalog")
    partition = table.spec().partition_to_path
    return {
        "rows": {
            "PyIceberg": scan.to_arrow().to_pylist(maps_as_pydicts="strict"),
            "DuckDB": second.to_pylist(maps_as_pydicts="strict"),
        },
        "columns": {f.name: type_name(f.field_type) for f in table.schema().fields},
        "partitions": sorted({partition(t.file.partition, table.schema()).partition("=")[2] for t in scan.plan_files()}),
    }


def contents(paths: list[str]) -> str:
    """Returns the bytes of files, and the decoded rows and statistics of those in Parquet or Avro."""
    io, found = CATALOG._load_file_io(PROPERTIES), []
    for path in paths:
        with io.new_input(path).open() as f:
            data = f.read()
        found.append(data)
        if data.startswith(b"PAR1"):
            parquet = pq.ParquetFile(pa.BufferReader(data))
            found += [parquet.read().to_pylist(), parquet.metadata.to_dict()]
        else:
            found.append(DUCKDB.execute("FROM read_avro(?)", [path]).fetchall())
    return repr(found)


def append(name: str, offset: int, merge: bool) -> None:
    """Appends a row of partition -1. With merge, the commit also rewrites all manifests as one."""
    table = CATALOG.load_table(name)
    now = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
    row = {"wasmill_partition": -1, "wasmill_offset": offset, "wasmill_timestamp": now, "wasmill_headers": []}
    with table.transaction() as t:
        t.set_properties({"commit.manifest-merge.enabled": str(merge).lower(), "commit.manifest.min-count-to-merge": "2"})
        t.append(pa.Table.from_pylist([row], schema=table.schema().as_arrow()))


def compact(name: str) -> None:
    """Replaces all data files."""
    table = CATALOG.load_table(name)
    scan = table.scan()
    with table.transaction() as t, t.update_snapshot().overwrite() as rewrite:
        for task in scan.plan_files():
            rewrite.delete_data_file(task.file)
        for file in _dataframe_to_data_files(table.metadata, scan.to_arrow(), table.io):
            rewrite.append_data_file(file)


def alter(name: str, path: str, to: str) -> None:
    """Renames a column, or drops it if the new name is empty."""
    with CATALOG.load_table(name).update_schema() as update:
        if to:
            update.rename_column(path, to)
        else:
            update.delete_column(path)


def files(table: Table, snapshots: list[Any]) -> set[str]:
    manifests = {m.manifest_path: m for s in snapshots for m in s.manifests(table.io)}
    data = {e.data_file.file_path for m in manifests.values() for e in m.fetch_manifest_entry(table.io)}
    return {s.manifest_list for s in snapshots} | set(manifests) | data


def manifests(name: str) -> list[list[int]]:
    """Returns the sequence numbers of the files in each manifest of the current snapshot."""
    table = CATALOG.load_table(name)
    listed = table.current_snapshot().manifests(table.io)
    return [[e.sequence_number for e in m.fetch_manifest_entry(table.io)] for m in listed]


def expire(name: str) -> None:
    """Removes all snapshots but the current one, and deletes the files that only they used."""
    table = CATALOG.load_table(name)
    current = table.current_snapshot()
    old = [s for s in table.snapshots() if s.snapshot_id != current.snapshot_id]
    garbage = files(table, old) - files(table, [current])
    table.maintenance.expire_snapshots().by_ids([s.snapshot_id for s in old]).commit()
    for path in garbage:
        table.io.delete(path)


def reachable(name: str) -> list[str]:
    """Returns the files of all snapshots."""
    table = CATALOG.load_table(name)
    return sorted(files(table, table.snapshots()))


def sigv4(method: str, url: str, headers: dict[str, list[str]], body: str, scope: list[str]) -> str:
    """Returns the signature that a request must have. scope is the secret key, the service and the region."""
    key, service, region = scope
    names = headers["Authorization"][0].split("SignedHeaders=")[1].split(",")[0].split(";")
    request = AWSRequest(method, url, {n: v[0] for n, v in headers.items() if n.lower() in names}, body.encode())
    request.context["timestamp"] = headers["X-Amz-Date"][0]
    auth = SigV4Auth(Credentials("", key), service, region)
    # The service hashes the body itself, whatever the header says.
    canonical = auth.canonical_request(request).rpartition("\n")[0] + "\n" + auth.payload(request)
    return auth.signature(auth.string_to_sign(request, canonical), request)


FUNCTIONS = {f.__name__: f for f in (read, contents, append, compact, alter, manifests, expire, reachable, sigv4)}

for line in sys.stdin:
    function, *arguments = json.loads(line)
    try:
        response = json.dumps({"result": FUNCTIONS[function](*arguments)}, default=text)
    except Exception:
        response = json.dumps({"error": traceback.format_exc()})
    print(response, flush=True)
