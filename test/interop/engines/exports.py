"""Changes the table of exports_test.go, and reads its export with four engines: exports.py STEP SERVER FOLDER."""
import json
import os
import shutil
import sys
import time
import urllib.request

import duckdb
import polars
from chdb.session import Session
from engine import load_extensions
from pyiceberg.catalog import load_catalog
from pyiceberg.table import StaticTable

step, server, folder = sys.argv[1:]
lake = folder + "/my lake/events"
os.chdir(folder)  # ClickHouse reads files below the current folder only
clickhouse, db = Session(), duckdb.connect()
db.execute(load_extensions())


def post(path, *rows):
    urllib.request.urlopen(f"http://{server}/api/v1/{path}", "\n".join(map(json.dumps, rows)).encode()).read()


def write(op, *rows):
    post(f"tables/events/rows?op={op}&source=test&sequence={time.time_ns()}", *rows)
    post("exports")


def expect(where, want):
    table = StaticTable.from_metadata(lake)
    for engine, got in {
        "ClickHouse": map(int, clickhouse.query(f"select id from icebergLocal('{lake}') where {where}", "CSV").bytes().split()),
        "DuckDB": (row[0] for row in db.execute(f"select id from iceberg_scan(?) where {where}", [lake]).fetchall()),
        "PyIceberg": table.scan(where).to_arrow()["id"].to_pylist(),
        "Polars": polars.scan_iceberg(table).filter(polars.sql_expr(where)).collect()["id"],
    }.items():
        got = sorted(got)
        assert got == list(want), (engine, where, got)


if step == "insert":  # enough exports for a rewrite
    post("exports")
    for i in range(40):
        write("insert", {"id": i, "ratio": i + 0.5, "price": i - 20})
    table = StaticTable.from_metadata(lake)
    assert "replace" in [s.summary.operation.value for s in table.snapshots()]
    appended = table.incremental_append_scan(from_snapshot_id_exclusive=table.snapshots()[0].snapshot_id).to_arrow()
    assert sorted(appended["id"].to_pylist()) == list(range(40)), appended
    expect("price < -17.50", range(3))
    expect("price = -18.00", [2])
    files = [task.file.file_path for task in table.scan().plan_files()]
    for column, present, absent in ("id", 7, 77), ("ratio", 7.5, 7.25):
        probe = "select bool_and(bloom_filter_excludes) from parquet_bloom_probe(?, ?, ?)"
        assert [db.execute(probe, [files, column, v]).fetchone()[0] for v in (present, absent)] == [False, True], column
    live = load_catalog("nyala", type="rest", uri=f"http://{server}/iceberg").load_table("main.events")
    assert table.inspect.entries().num_rows and live.inspect.entries().num_rows
else:
    write("delete", {"id": 30})
    left = [*range(21, 30), *range(31, 40), 100]
    expect("ratio > 21", left)
    expect("ratio = 25.5", [25])
    for i in range(2):  # the versions of a table that starts over have the same names
        shutil.rmtree(lake)
        write("delete", {"id": left.pop(0)})
        expect("ratio > 21", left)
