"""psycopg, with a named cursor and COPY."""

import psycopg
from kinds import EVERYTHING, URL, comparisons
from psycopg.rows import dict_row

with psycopg.connect(URL) as connection:
    for binary in False, True:
        with connection.cursor("everything", binary=binary, row_factory=dict_row) as cursor:
            cursor.itersize = 3
            rows = list(cursor.execute(EVERYTHING))
            print(*rows, sep="\n")

    for label, sql, value in comparisons(rows[1], "%s"):
        print(label, [row[0] for row in connection.execute(sql, [value])])

    with connection.cursor("some") as cursor:
        cursor.execute("select id from kinds where id >= %s order by id", [1])
        cursor.scroll(1)
        print("named", cursor.fetchmany(2), cursor.fetchall())

    with connection.cursor().copy("copy (select * from kinds where id > %s order by id) to stdout", [0]) as copy:
        print(*copy.rows(), sep="\n")
