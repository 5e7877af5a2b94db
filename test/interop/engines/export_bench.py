"""Prints DuckDB's CPU time for a sum in two exports of the same rows: export_bench.py SCHEDULED ONE_TIME."""
import json
import pathlib
import statistics
import sys
import time

import duckdb
from engine import load_extensions

ROUNDS = 51

scheduled, one_time = map(pathlib.Path, sys.argv[1:])
plain_files = list(one_time.rglob("*.parquet"))
sources = {"iceberg": f"iceberg_scan('{scheduled}')", "plain": f"read_parquet('{one_time}/**/*.parquet')"}
db = duckdb.connect()
db.execute(load_extensions())


def check_rows():
    """Compares the number of rows, the measured sum and a hash of all values."""
    sql = "select count(*), sum(amount), sum(hash(epoch_us(t), id, user_id, kind, url, session, country, amount)) from "
    got, want = (db.execute(sql + source).fetchone() for source in sources.values())
    assert got == want and want[0] > 0, (got, want)


def cpu_millis():
    """Returns the median for each source. They take turns, because the speed of a core can change."""
    samples = {name: [] for name in sources}
    for _ in range(ROUNDS):
        for name, source in sources.items():
            used = time.process_time()
            db.execute(f"select sum(amount) from {source}").fetchall()
            samples[name].append(1000 * (time.process_time() - used))
    return {name: statistics.median(values) for name, values in samples.items()}


def count_manifests():
    version = (scheduled / "metadata/version-hint.text").read_text()
    current = json.loads((scheduled / f"metadata/v{version}.metadata.json").read_text())["snapshots"][-1]
    return db.execute("select count(*) from read_avro(?)", [current["manifest-list"].removeprefix("file://")]).fetchone()[0]


check_rows()  # also warms the caches
cpu = cpu_millis()
json.dump({
    "manifests": count_manifests(),
    "plain-files": len(plain_files),
    "plain-MB": sum(file.stat().st_size for file in plain_files) / 1e6,
    "iceberg-cpu-ms": cpu["iceberg"],
    "plain-cpu-ms": cpu["plain"],
    "cpu-ratio": cpu["iceberg"] / cpu["plain"],
}, sys.stdout)
