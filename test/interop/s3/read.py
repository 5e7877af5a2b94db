"""Reads what lake_test.go has exported, and compares it with the rows on stdin."""

import base64
import datetime
import decimal
import json
import os
import sys
import urllib.request
import uuid

import duckdb
import pandas
import polars
import pyarrow
from engine import load_extensions
from pyiceberg.table import StaticTable

TYPED = {
    "price": decimal.Decimal,
    "raw": base64.b64decode,
    "session": lambda text: uuid.UUID(text).bytes,
    "day": datetime.date.fromisoformat,
    "time": datetime.datetime.fromisoformat,
    "doc": json.dumps,
}


def plain(rows):
    """Rows by id, without nulls, with UUIDs as bytes."""
    rows = [{k: v.bytes if isinstance(v, uuid.UUID) else v for k, v in row.items() if v is not None} for row in rows]
    return sorted(rows, key=lambda row: row["id"])


def same(what, got, want):
    got = plain(got)
    assert got == want, (what, len(got), len(want), next(((g, w) for g, w in zip(got, want) if g != w), None))


def sql(text, *values):
    answer = db.execute(text, values)
    return [dict(zip((c[0] for c in answer.description), row)) for row in answer.fetchall()]


def iceberg(location):
    return StaticTable.from_metadata(location, {
        "s3.endpoint": "http://" + world["S3"], "s3.access-key-id": key, "s3.secret-access-key": secret,
        "s3.region": "us-east-1", "s3.resolve-region": "false",
    })


world = json.load(sys.stdin)
snapshots = {
    int(at): plain({k: TYPED[k](v) if k in TYPED else v for k, v in row.items()} for row in rows.values())
    for at, rows in world["Snapshots"].items()
}
now = snapshots[max(snapshots)]
key, secret = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
db = duckdb.connect()
db.execute(load_extensions())
db.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{key}', SECRET '{secret}', ENDPOINT '{world['S3']}', USE_SSL false, URL_STYLE 'path')")

# Each snapshot is a complete round, even if its writer never saw the acknowledgement.
events = iceberg("s3://lake/events")
assert set(snapshots) <= {s.snapshot_id for s in events.snapshots()}
for at in (s.snapshot_id for s in events.snapshots() if s.snapshot_id >= min(snapshots)):
    want = snapshots[min(known for known in snapshots if known >= at)]
    same(f"DuckDB at {at}", sql(f"FROM iceberg_scan('s3://lake/events', snapshot_from_id = {at})"), want)
same("PyIceberg, the first", events.scan(snapshot_id=min(snapshots)).to_arrow().to_pylist(), snapshots[min(snapshots)])

for location in ("s3://lake/events", world["Dir"] + "/my lake/events"):
    for where, holds in {
        "true": lambda row: True,
        "round = 1": lambda row: row["round"] == 1,
        "price < -1.00": lambda row: row.get("price", 0) < -1,
        "ratio = 10.25": lambda row: row.get("ratio") == 10.25,
        "added is null": lambda row: "added" not in row,
    }.items():
        want = list(filter(holds, now))
        same(f"DuckDB, {location}, {where}", sql(f"FROM iceberg_scan(?) WHERE {where}", location), want)
        same(f"PyIceberg, {location}, {where}", iceberg(location).scan(where).to_arrow().to_pylist(), want)
    assert sql("SELECT count(*) n FROM iceberg_scan(?)", location) == [{"n": len(now)}]

blobs = [row["raw"] for row in sql("FROM iceberg_scan('s3://lake/blobs') ORDER BY id")]
assert blobs == [base64.b64decode(b) for b in world["Blobs"]], "the file of two parts"
assert len(sql("FROM glob('s3://lake/blobs/data/*')")) == 3, "that file, its dead row, and the new one"

copy = {row["id"]: row for folder in ("Whole", "Since") for row in sql("FROM read_parquet(?)", world[folder] + "/*.parquet")}
for row in sql("FROM read_parquet(?)", world["Since"] + ".deleted/*.parquet"):
    del copy[row["id"]]
same("manual export", copy.values(), now)

for more, want in {"": now, "&order=key&limit=13": now[:13], "&where=id%3C0": []}.items():
    url = f"http://{world['Node']}/api/v1/tables/events/rows?format=%s" + more.replace("%", "%%")
    arrow = pyarrow.ipc.open_stream(urllib.request.urlopen(url % "arrow")).read_all()
    arrow.validate(full=True)
    same("Arrow" + more, arrow.to_pylist(), want)
    same("pandas" + more, pandas.read_parquet(url % "parquet", dtype_backend="pyarrow").to_dict("records"), want)
    assert len(pandas.read_parquet(url % "parquet")) == len(want)
    same("Polars" + more, polars.read_parquet(urllib.request.urlopen(url % "parquet").read()).to_dicts(), want)
print(f"{len(snapshots)} exports and {len(now)} rows are equal in all readers")
