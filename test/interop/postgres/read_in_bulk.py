"""Reads with psycopg's named cursors and with COPY, and prints the rows."""

import sys

import psycopg

QUERY = "select event_id, event_time, country, total from events where tenant = %s order by event_id"

with psycopg.connect(sys.argv[1]) as connection:
    connection.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
    connection.read_only = True
    for binary in (False, True):
        with connection.cursor("named", binary=binary, withhold=binary, scrollable=False) as cursor:
            cursor.itersize = 7
            cursor.execute(QUERY, [3])
            print([column.name for column in cursor.description], cursor.fetchone())
            cursor.scroll(5)
            if binary:
                connection.commit()
            print(cursor.fetchmany(2), list(cursor))

    for options in ("", "(format binary)"):
        with connection.cursor().copy(f"copy ({QUERY}) to stdout {options}", [4]) as copy:
            copy.set_types(["int8", "timestamptz", "text", "numeric"])
            print(list(copy.rows()))
