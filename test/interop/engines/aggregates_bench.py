"""The steps of aggregates_bench_test.go: aggregates_bench.py SERVERS write ROWS, or SERVERS measure EXPORT."""
import io
import json
import os
import re
import statistics
import sys
import time
import urllib.request

import duckdb
import pyarrow

servers, step, argument = sys.argv[1].split(","), sys.argv[2], sys.argv[3]
ROWS = f"http://{servers[0]}/api/v1/tables/events/rows"
db = duckdb.connect()


def write(rows):
    gap = 86_400_000_000 // rows
    for first in range(0, rows, 250_000):
        table = db.sql(f"""select (hash(i) % 1000)::int tenant, i event_id,
            make_timestamp(1795132800000000 + i * {gap} + (hash(-i) % {gap})::bigint) event_time
            from range({first}, {min(first + 250_000, rows)}) t(i)""").to_arrow_table()
        body = io.BytesIO()
        with pyarrow.ipc.new_stream(body, table.schema) as out:
            out.write_table(table)
        urllib.request.urlopen(f"{ROWS}?source=bench&sequence={first + 1}", body.getvalue()).read()


def node_seconds():
    pages = (urllib.request.urlopen(f"http://{server}/metrics").read().decode() for server in servers)
    return sum(float(re.search(r"^process_cpu_seconds_total\S* (\S+)", page, re.M)[1]) for page in pages)


def count_in_nyala():
    return [row["count"] for row in json.load(urllib.request.urlopen(f"{ROWS}?group_by=bucket(event_time,1m)&aggregate=count&format=json"))]


def count_in_duckdb():
    """Divides integers, because time_bucket and date_trunc would consult a time zone."""
    sql = f"select epoch_us(event_time) // 60000000, count(*) from '{argument}/**/*.parquet' group by 1 order by 1"
    return [count for _, count in db.sql(sql).fetchall()]


def measure():
    assert count_in_nyala() == count_in_duckdb()  # also warms the caches
    samples = {}
    for _ in range(5):
        for name, count, cpu in [("nyala", count_in_nyala, node_seconds), ("duckdb", count_in_duckdb, time.process_time)]:
            used, began = cpu(), time.perf_counter()
            count()
            samples.setdefault(f"{name}-ms", []).append(1000 * (time.perf_counter() - began))
            samples.setdefault(f"{name}-cpu-ms", []).append(1000 * (cpu() - used))
    print(samples, file=sys.stderr)
    json.dump({unit: statistics.median(values) for unit, values in samples.items()} | {"load": os.getloadavg()[0]}, sys.stdout)


write(int(argument)) if step == "write" else measure()
