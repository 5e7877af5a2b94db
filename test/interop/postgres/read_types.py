"""read_types.py URL FORMAT: prints the table everything as types_test.go expects, and finds each value again as a parameter."""
import json
import sys

import psycopg

url, binary = sys.argv[1], sys.argv[2] == "binary"


def text(value):
    if isinstance(value, bytes):
        return "\\x" + value.hex()
    return json.dumps(value) if isinstance(value, (list, dict)) else str(value)


with psycopg.connect(url) as connection:
    cursor = connection.execute("select * from everything order by id", binary=binary)
    for row in cursor.fetchall():
        print(",".join("null" if value is None else text(value).encode().hex() for value in row))
        for column, value in zip(cursor.description, row):
            if value is None or isinstance(value, (list, dict)):
                continue
            parameter = ("%b" if binary else "%t") + ("::real" if column.name == "f32" else "")
            sql = f"select id from everything where {column.name} = {parameter} and id = any(%s)"
            found = connection.execute(sql, (value, [row[0]]), prepare=True).fetchall()
            assert found == [(row[0],)], (column.name, value, found)
