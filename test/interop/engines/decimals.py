"""Writes the table of decimals_test.go, and reads it live and exported with four engines: decimals.py STEP SERVER FOLDER."""
import json
import operator
import os
import random
import sys
import time
import urllib.request
from decimal import Decimal

import engine

step, server, folder = sys.argv[1:]
NAMES = ["id", "v", "grown"]
OPERATORS = {"<": operator.lt, "=": operator.eq, ">=": operator.ge}
rng = random.Random(1)
edges = [sign * n for n in (0, 1, 2**63, 2**64, 10**38 - 1) for sign in (1, -1)]
values = edges + [rng.randrange(-10**38, 10**38) for _ in range(190)]
rows = [(Decimal((i - 100) * 2**58), Decimal(f"{v}e-18"), Decimal(f"{i - 50}.25")) for i, v in enumerate(values)]


def post(path, rows=()):
    lines = "\n".join(json.dumps(dict(zip(NAMES, row)), default="{:f}".format) for row in rows)
    urllib.request.urlopen(f"http://{server}/api/v1/{path}", lines.encode()).read()


def write(op, rows):
    post(f"tables/events/rows?op={op}&source=test&sequence={time.time_ns()}", rows)
    post("exports")


def compare():
    import polars
    import pyarrow
    from pyiceberg.catalog import load_catalog
    from pyiceberg.table import StaticTable

    os.chdir(folder)  # ClickHouse reads files below the current folder only
    url, lake = f"http://{server}/iceberg", folder + "/lake/events"
    duckdb, clickhouse = engine.open_duckdb(url), engine.open_clickhouse(url)
    tables = {"live": load_catalog("nyala", type="rest", uri=url).load_table("main.events"), "export": StaticTable.from_metadata(lake)}
    # Constants for the widened column fit its former type, because ClickHouse and PyIceberg fail otherwise.
    for column, op, value in [(0, ">=", rows[0][0]), (0, "<", Decimal(-2**64)), (0, "=", rows[190][0]), (1, "<", rows[0][1]),
                              (1, ">=", rows[5][1]), (1, "=", rows[8][1]), (1, "=", rows[9][1]), (2, "<", Decimal("-3.25")),
                              (2, ">=", Decimal("140.25")), (2, "=", Decimal("-7.25"))]:
        name, test = NAMES[column], OPERATORS[op]
        want = sorted(row for row in rows if row[column] is not None and test(row[column], value))
        where = f"{name} {op} '{value:f}'"  # without quotes, some engines read the number as a float
        stream = engine.clickhouse_session().query(f"select * from icebergLocal('{lake}') where {where}", "ArrowStream").bytes()
        results = {
            "DuckDB live": duckdb("events", where),
            "DuckDB export": duckdb(sql=f"select * from iceberg_scan('{lake}') where {where}"),
            "ClickHouse live": clickhouse("events", where),
            "ClickHouse export": engine.rows_of(pyarrow.ipc.open_stream(stream).read_all()) if stream else [],
        }
        for source, table in tables.items():
            results["PyIceberg " + source] = engine.rows_of(table.scan(where).to_arrow())
            results["Polars " + source] = polars.scan_iceberg(table).filter(test(polars.col(name), value)).collect().rows()
        wrong = [reader for reader, got in results.items() if sorted(got) != want]
        assert want and not wrong, (where, wrong)


if step == "insert":
    write("insert", rows)
else:
    rows[20] = (rows[20][0], None, Decimal("1.00"))
    write("upsert", [rows[20]])
    write("delete", [rows.pop(30)[:1]])
    rows.append((Decimal(1), None, Decimal(f"{-10**35}.00")))
    time.sleep(1)  # live snapshots are one second apart
    compare()
