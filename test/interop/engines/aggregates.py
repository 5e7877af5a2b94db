"""Writes the table of aggregates_test.go, or compares it with an export: aggregates.py SERVERS STEP SEED ROUND [EXPORT]."""
import datetime
import io
import json
import math
import pathlib
import random
import sys
import urllib.error
import urllib.parse
import urllib.request
import uuid
from decimal import Decimal

import duckdb
import pyarrow
import pyarrow.parquet

servers, step, seed, turn = sys.argv[1].split(","), sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
rng = random.Random(f"{step} {seed} {turn}")
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def real():
    return rng.choice([math.nan, math.inf, -math.inf]) if rng.random() < 0.004 else rng.choice([0.0, -0.0, 1.5, rng.uniform(-1e6, 1e6)])


def decimal(digits, scale):
    return Decimal(f"{rng.choice([0, 1, 1 - 10**digits, 10**digits - 1, rng.randrange(-10**digits, 10**digits)])}e-{scale}")


COLUMNS = {
    "flag": (pyarrow.bool_(), lambda: rng.random() < 0.5),
    "i8": (pyarrow.int8(), lambda: rng.randrange(-128, 128)),
    "i64": (pyarrow.int64(), lambda: rng.choice([2**63 - 1, -2**63, 0, rng.randrange(-2**63, 2**63)])),
    "f32": (pyarrow.float32(), real),
    "f64": (pyarrow.float64(), real),
    "d64": (pyarrow.decimal128(18, 3), lambda: decimal(18, 3)),
    "d128": (pyarrow.decimal128(38, 10), lambda: decimal(33, 10)),  # so that no sum overflows
    "word": (pyarrow.string(), lambda: rng.choice(["", "a", "ab", "B", "é", "日本", f"w{rng.randrange(50)}"])),
    "session": (pyarrow.string(), lambda: str(uuid.UUID(int=rng.randrange(16) << 124))),
    "born": (pyarrow.date32(), lambda: EPOCH.date() + datetime.timedelta(days=rng.randrange(-20, 20))),
    "event_time": (pyarrow.timestamp("us", "UTC"), lambda: EPOCH + datetime.timedelta(milliseconds=250 * rng.randrange(-2000, 2000))),
}
NUMBERS = ["i8", "i64", "f32", "f64", "d64", "d128"]
KEYS = {name: name for name in COLUMNS} | {
    "bucket(event_time,1m)": "time_bucket(interval 1 minute, event_time)",
    "bucket(event_time,7s)": "time_bucket(interval 7 second, event_time, timestamptz '1970-01-01 00:00:00Z')",
    "bucket(born,7d)": "time_bucket(interval 7 day, born, date '1970-01-01')",
    "bucket(i8,100)": "(floor(i8 / 100) * 100)::bigint",
}
CONDITIONS = ["i8 > 0", "part >= 10", "word like '%a%' or d64 < 0", "not (flag or i64 = 0)", "f64 is null", "id < 0", "born < '1970-01-05'"]


def url(**parameters):
    return f"http://{rng.choice(servers)}/api/v1/tables/events/rows?{urllib.parse.urlencode(parameters, doseq=True)}"


def send(address, body=None):
    try:
        return urllib.request.urlopen(address, body).read()
    except urllib.error.HTTPError as e:
        sys.exit(f"{address}: {e.read()}")


def write():
    for i, (op, count, names) in enumerate([("upsert", 3000, COLUMNS), ("update", 800, ["i64", "f64", "word"]), ("delete", 500, [])]):
        ids = rng.sample(range(5000), count)
        table = {"id": ids, "part": pyarrow.array([n % 20 for n in ids], pyarrow.int32())}
        for name in names:
            kind, draw = COLUMNS[name]
            table[name] = pyarrow.array([None if rng.random() < 0.2 else draw() for _ in ids], kind)
        table, body = pyarrow.table(table), io.BytesIO()
        with pyarrow.ipc.new_stream(body, table.schema) as out:
            out.write_table(table)
        send(url(op=op, source="test", sequence=3 * turn + i + 1), body.getvalue())


def random_aggregate():
    """Returns a term and its SQL."""
    function, x, by = rng.choice(["count", "sum", "avg", "min", "max", "last"]), rng.choice(list(COLUMNS)), rng.choice(list(COLUMNS))
    if function == "last":
        return f"last({x},{by})", f"first({x} order by {by} desc, {x} desc) filter ({x} is not null and {by} is not null)"
    term = f"{function}({rng.choice(NUMBERS) if function in ('sum', 'avg') else x})"
    return rng.choice([("count", "count(*)"), (term, term)]) if function == "count" else (term, term)


def same(name, got, want):
    if not isinstance(got, float) or not isinstance(want, float):
        return got == want
    if math.isnan(got) or math.isnan(want):
        return math.isnan(got) and math.isnan(want)
    return got == want or name[:4] in ("sum(", "avg(") and math.isclose(got, want, rel_tol=1e-12, abs_tol=1e-5 if "(f" in name else 0)


def compare(folder):
    db = duckdb.connect()
    db.execute("set timezone = 'UTC'")
    db.read_parquet([str(p) for p in pathlib.Path(folder).rglob("*.parquet")]).to_table("events")
    at = json.loads(next(pathlib.Path(folder).rglob("*manifest.json")).read_text())["timestamp"]
    assert db.sql("select count(*) from events where isnan(f64) or isnan(f32)").fetchone()[0] > 0, "no row has a NaN"
    groups = 0
    for _ in range(100):
        keys, where = rng.sample(list(KEYS), rng.randrange(3)), rng.sample(CONDITIONS, rng.randrange(3))
        aggregates = dict(random_aggregate() for _ in range(rng.randrange(1, 6)))
        sql = f"select {', '.join([KEYS[k] for k in keys] + list(aggregates.values()))} from events where true"
        sql += "".join(f" and ({c})" for c in where)
        if keys:
            sql += " group by all order by " + ", ".join(f"{i + 1} nulls first" for i in range(len(keys)))
        form = rng.choice(["arrow", "parquet"])
        address = url(group_by=",".join(keys), aggregate=",".join(aggregates), where=where, at=at, format=form)
        body = pyarrow.BufferReader(send(address))
        table = pyarrow.ipc.open_stream(body).read_all() if form == "arrow" else pyarrow.parquet.ParquetFile(body).read()
        names, want = keys + list(aggregates), db.sql(sql).fetchall()
        assert table.column_names == names, f"{address}: {table.column_names}"
        assert len(table) == len(want), f"{address}: {len(table)} rows, want {len(want)}"
        for got_row, want_row in zip(table.to_pylist(), want):
            assert all(map(same, names, got_row.values(), want_row)), f"{address}\n{sql}\ngot  {got_row}\nwant {want_row}"
        groups += len(want)
    print(f"{groups} groups are equal")


write() if step == "write" else compare(sys.argv[5])
