"""Opens exported folders with each engine: python read.py FOLDER MODEL EMPTY.

MODEL is a JSON list of the rows in FOLDER: [event_id, microseconds, session, url, value]. EMPTY is the folder of a table without rows, with its
manifest in it. Each engine must open FOLDER by its name alone and give the same rows; those from a time on; and those of a day, by the folder's
name, without a look into others. Exits 1 and says what differs.
"""
import datetime as dt
import json
import os
import sys

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.dataset as ds
import pyarrow.parquet as pq
from pyspark.sql import SparkSession

folder, model, empty = sys.argv[1:]
rows = sorted(tuple(r) for r in json.load(open(model)))
EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.timezone.utc)
COLUMNS = ["event_id", "event_time", "session", "url", "value"]
MICROSECOND = dt.timedelta(microseconds=1)


def instant(micros):
    return EPOCH + micros * MICROSECOND


since = instant(sorted(r[1] for r in rows)[len(rows) // 2])
day = instant(rows[0][1]).date()
late = [r for r in rows if instant(r[1]) >= since]
on_day = [r for r in rows if instant(r[1]).date() == day]
assert 0 < len(late) < len(rows) and 0 < len(on_day) < len(rows)


def texts(frame):
    """Rows of an Arrow table as in the model."""
    t = frame.select(COLUMNS)
    micros = t["event_time"].cast(pa.timestamp("us", tz="UTC")).cast(pa.int64())
    return sorted(zip(t["event_id"].to_pylist(), micros.to_pylist(), t["session"].to_pylist(), t["url"].to_pylist(), t["value"].to_pylist()))


def in_duckdb():
    con = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    con.execute("load parquet; load icu; set timezone = 'UTC'")

    def query(where, source=folder):
        q = con.sql(f"select * from read_parquet('{source}') {where}").arrow()
        return q.read_all() if hasattr(q, "read_all") else q

    plan = con.sql(f"explain analyze select * from read_parquet('{folder}') where event_time_day = date '{day}'").fetchall()[0][1]
    return query(""), query(f"where event_time >= timestamptz '{since.isoformat()}'"), query(f"where event_time_day = date '{day}'"), query("", empty), "event_time_day" in plan


def in_pyarrow():
    hive = ds.dataset(folder, partitioning="hive")
    read = sum(1 for _ in hive.get_fragments(filter=pc.field("event_time_day") == str(day)))
    return (pq.read_table(folder), pq.read_table(folder, filters=pc.field("event_time") >= pa.scalar(since, pa.timestamp("us", tz="UTC"))),
            pq.read_table(folder, filters=[("event_time_day", "=", str(day))]), pq.read_table(empty), read < sum(1 for _ in hive.get_fragments()))


def in_pandas():
    def arrow(frame):
        return pa.Table.from_pandas(frame, preserve_index=False)

    frame = pd.read_parquet(folder)
    return (arrow(frame), arrow(frame[frame["event_time"] >= pd.Timestamp(since)]), arrow(pd.read_parquet(folder, filters=[("event_time_day", "=", str(day))])),
            arrow(pd.read_parquet(empty)), True)


def in_polars():
    scan = pl.scan_parquet(folder)
    nothing = pl.scan_parquet(empty, hidden_file_prefix="_").collect()  # otherwise it reads the manifest as part of the table
    return (pl.read_parquet(folder).to_arrow(), scan.filter(pl.col("event_time") >= since).collect().to_arrow(),
            scan.filter(pl.col("event_time_day") == day).collect().to_arrow(), nothing.to_arrow(), True)


def in_spark():
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    spark = (SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false").config("spark.sql.session.timeZone", "UTC")
             .config("spark.driver.bindAddress", "127.0.0.1").config("spark.driver.host", "127.0.0.1")
             .config("spark.sql.codegen.wholeStage", "false").config("spark.driver.extraJavaOptions", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC").getOrCreate())
    spark.sparkContext.setLogLevel("ERROR")

    def arrow(frame):
        got = frame.selectExpr("event_id", "unix_micros(event_time) as t", "session", "url", "value").collect()
        columns = list(zip(*got)) or [[]] * 5
        return pa.table({"event_id": columns[0], "event_time": pa.array(columns[1], pa.int64()).cast(pa.timestamp("us", tz="UTC")), "session": columns[2],
                         "url": pa.array(columns[3], pa.string()), "value": pa.array(columns[4], pa.float64())})

    frame, nothing = spark.read.parquet(folder), spark.read.parquet(empty)
    by_day = frame.where(f"event_time_day = '{day}'")
    plan = by_day._jdf.queryExecution().toString()
    out = (arrow(frame), arrow(frame.where(f"event_time >= timestamp '{since.isoformat()}'")), arrow(by_day),
           pa.table({name: pa.array([], pa.null()) for name in nothing.columns}), "PartitionFilters: [isnotnull(event_time_day" in plan)
    assert nothing.count() == 0
    spark.stop()
    return out


failed = False
for engine in (in_duckdb, in_pyarrow, in_pandas, in_polars, in_spark):
    whole, later, one_day, nothing, pruned = engine()
    faults = []
    for what, got, want in (("all", texts(whole), rows), ("a filter on event_time", texts(later), late), ("a filter on event_time_day", texts(one_day), on_day)):
        if got != want:
            odd = next((p for p in zip(got, want) if p[0] != p[1]), "the rest")
            faults.append(f"{what}: {len(got)} rows, want {len(want)}; got and want {odd}")
    if nothing.num_rows or "topic" not in nothing.column_names:
        faults.append(f"the table without rows: {nothing.num_rows} rows of {nothing.column_names}")
    if not pruned:
        faults.append("folders of other days are read")
    print(engine.__name__[3:] + ":", "; ".join(faults) or f"{len(rows)} rows, as exported")
    failed = failed or bool(faults)
sys.exit(failed)
