"""Compares the tables of tracked events with DuckDB's results: tracking.py FOLDER.

The folder has events.json, and the rows of the tables in sessions.csv, hourly.csv and daily.csv.
"""

import os
import sys

import duckdb

EVENTS = """
    create table events as
    select * replace (epoch_ms("time") as "time")
    from read_ndjson('events.json', columns = {
        session: bigint, "time": bigint, country: varchar, page: varchar, revenue: 'decimal(18,2)'})
"""

# Each table has its columns, and the query for its rows. Times are in UTC, without a zone.
TABLES = {
    # Among events with the same time, a page wins over null, and then the lowest or the highest page.
    "sessions": (
        "{session: bigint, events: bigint, started: timestamp, ended: timestamp, entry_page: varchar, exit_page: varchar}",
        """
        select session, count(*), min("time"), max("time"),
            arg_min_null(page, ("time", page is null, page)), arg_max_null(page, ("time", page is not null, page))
        from events group by session
        """,
    ),
    # Berlin's hours begin when those of UTC do. The hour that its clocks repeat must be two rows.
    "hourly": (
        "{hour: timestamp, country: varchar, events: bigint, revenue: 'decimal(18,2)'}",
        """select date_trunc('hour', "time"), country, count(*), sum(revenue) from events group by all""",
    ),
    "daily": (
        "{day: date, country: varchar, began: timestamp, events: bigint, revenue: 'decimal(18,2)'}",
        """
        select day, country, timezone('UTC', timezone('Europe/Berlin', day::timestamp)), count(*), sum(revenue)
        from (select *, timezone('Europe/Berlin', timezone('UTC', "time"))::date as day from events)
        group by day, country
        """,
    ),
}


def main(folder: str) -> None:
    os.chdir(folder)
    db = duckdb.connect(config={"memory_limit": "4GB", "preserve_insertion_order": False})
    db.execute("set enable_progress_bar = false")
    db.execute(EVENTS)
    equal = True
    for table, (columns, query) in TABLES.items():
        db.execute(f"create or replace table expected as {query}")
        db.execute(f"create or replace table stored as from read_csv('{table}.csv', header = true, columns = {columns})")
        missing = db.sql("from expected except all from stored order by all limit 3").fetchall()
        wrong = db.sql("from stored except all from expected order by all limit 3").fetchall()
        [(rows, events)] = db.sql("select count(*), sum(events) from stored").fetchall()
        print(f"{table} has {rows} rows of {events} events")
        if missing or wrong:
            equal = False
            print(f"got {wrong}, want {missing}")
    sys.exit(0 if equal else 1)


if __name__ == "__main__":
    main(sys.argv[1])
