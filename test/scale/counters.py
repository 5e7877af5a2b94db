"""Compares counters with DuckDB's `group by` of their events: counters.py EVENTS.json ROWS.csv."""

import sys

import duckdb

EXPECTED = """
    create table expected as
    select "user", count(*), sum(revenue), epoch_ms(min("at")), epoch_ms(max("at"))
    from read_ndjson(?, columns = {"user": bigint, revenue: 'decimal(18,2)', "at": bigint})
    group by "user"
"""
STORED = """
    create table stored as
    from read_csv(?, header = true, columns = {
        "user": bigint, events: bigint, revenue: 'decimal(18,2)', first_visit: timestamp, last_visit: timestamp})
"""


def main(events: str, rows: str) -> None:
    db = duckdb.connect()
    db.execute(EXPECTED, [events])
    db.execute(STORED, [rows])
    missing = db.sql("from expected except all from stored order by all limit 3").fetchall()
    wrong = db.sql("from stored except all from expected order by all limit 3").fetchall()
    if missing or wrong:
        sys.exit(f"got {wrong}, want {missing}")
    [(counters, total)] = db.sql("select count(*), sum(events) from stored").fetchall()
    print(f"{counters} counters of {total} events")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
