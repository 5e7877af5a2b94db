"""TPC-H with changes.

tpch.py records DIR SCALE  writes TABLE.records, a key and a value on each line; tables.yaml; and
                           TABLE.changed.parquet, the raw rows with the same changes.
tpch.py compare DIR URL    runs the 22 queries over those files and over the live tables.
"""
import json
import math
import subprocess
import sys
import time

import duckdb

import engine

KEYS = {
    "region": "r_regionkey", "nation": "n_nationkey", "supplier": "s_suppkey", "customer": "c_custkey", "part": "p_partkey",
    "partsupp": "ps_partkey, ps_suppkey", "orders": "o_orderkey", "lineitem": "l_orderkey, l_linenumber",
}
TYPES = {"BIGINT": "int64", "INTEGER": "int32", "VARCHAR": "string"}


def records(folder, scale):
    subprocess.run(["tpchgen-cli", "parquet", "-s", scale, "--output-dir", folder], check=True)
    db, tables, connectors = duckdb.connect(), [], []
    for table, key in KEYS.items():
        raw = f"'{folder}/{table}.parquet'"
        columns = [c[:2] for c in db.execute(f"describe from {raw}").fetchall()]
        tables.append({
            "name": table, "columns": [{"name": name, "type": TYPES.get(kind, kind.lower())} for name, kind in columns],
            "history": "1m", "primary_key": key.split(", "), "hash": {"columns": key.split(", "), "buckets": 2 if table == "lineitem" else 1},
        })
        connectors.append({"name": table, "topics": [table], "table": table, "write": "changes"})
        # Of every 20 rows, two are updated and one is deleted. No query mentions the deleted nation.
        place = f"({key.replace(',', ' * 7 +')}) % 20"
        change = ", ".join(
            f"({name} + 0.01)::{kind} as {name}" if kind.startswith("DECIMAL") else f"{name} || ' again' as {name}"
            for name, kind in columns if kind.startswith("DECIMAL") or name.endswith("_comment"))
        updated = f"select * replace ({change}) from {raw} where {place} in (1, 12)"
        db.execute(f"copy (from {raw} where {place} not in (1, 12, 15) union all {updated} order by {key}) to '{folder}/{table}.changed.parquet'")
        name = f"to_json(struct_pack({key}))"
        db.execute(f"""copy (select {name}, to_json(r) from {raw} r union all select {name}, to_json(r) from ({updated}) r
            union all select {name}, null from {raw} where {place} = 15)
            to '{folder}/{table}.records' (format csv, header false, delimiter '\t', quote '', escape '')""")
    with open(f"{folder}/tables.yaml", "w") as f:
        f.write(f"tables: {json.dumps(tables)}\nconnectors: {json.dumps(connectors)}\n")


def timed(db, database, query):
    """The rows, and the shorter time of two runs."""
    db.execute(f"use {database}.main")
    times = []
    for _ in range(2):
        began = time.perf_counter()
        rows = db.execute(query).fetchall()
        times.append(time.perf_counter() - began)
    return rows, min(times)


def same(a, b):
    return math.isclose(a, b, rel_tol=1e-12) if isinstance(a, float) and isinstance(b, float) else a == b


def compare(folder, url):
    db = engine.attach_duckdb(url, "tpch")
    for table in KEYS:
        db.execute(f"create view {table} as from '{folder}/{table}.changed.parquet'")
    raw = live = 0
    for number, query in db.execute("from tpch_queries()").fetchall():
        want, raw_time = timed(db, "memory", query)
        got, live_time = timed(db, "nyala", query)
        if len(got) != len(want) or not all(same(a, b) for x, y in zip(got, want) for a, b in zip(x, y)):
            sys.exit(f"query {number}: got {len(got)} rows, {got[:3]}, want {len(want)}, {want[:3]}")
        print(f"query {number:2}: {len(got):5} rows, raw {raw_time:.3f} s, live {live_time:.3f} s")
        raw, live = raw + raw_time, live + live_time
    print(f"{number} queries are equal: raw {raw:.2f} s, live {live:.2f} s, ratio {live / raw:.2f}")


{"records": records, "compare": compare}[sys.argv[1]](*sys.argv[2:])
