"""psqlodbc through pyodbc, with its default settings and with the cursors that Tableau uses."""

from urllib.parse import urlsplit

import pyodbc
from kinds import EVERYTHING, URL, comparisons

url = urlsplit(URL)
SOURCE = f"Driver=PostgreSQL Unicode;Server={url.hostname};Port={url.port};Database=nyala;UID={url.username};BoolsAsChar=0;CommLog=0"

for options in "", ";UseDeclareFetch=1;Fetch=2":
    with pyodbc.connect(SOURCE + options) as connection:
        cursor = connection.cursor()
        rows = cursor.execute(EVERYTHING).fetchall()
        # The last field says whether a column may be null, which the gateway does not report in a result.
        print(*(column[:-1] for column in cursor.description), *rows, sep="\n")
        second = {column[0]: value for column, value in zip(cursor.description, rows[1])}
        for label, sql, value in comparisons(second, "?"):
            print(label, [row[0] for row in cursor.execute(sql, value)])

for function, arguments in [
    ("tables", {"schema": "main"}),
    ("columns", {"schema": "main", "table": "kinds"}),
    ("primaryKeys", {"schema": "main", "table": "kinds"}),
    ("statistics", {"schema": "main", "table": "kinds"}),
    ("rowIdColumns", {"schema": "main", "table": "kinds"}),
    ("foreignKeys", {"schema": "main", "table": "kinds"}),
    ("foreignKeys", {"foreignSchema": "main", "foreignTable": "kinds"}),
    ("procedures", {"schema": "main"}),
]:
    rows = getattr(cursor, function)(**arguments).fetchall()
    names = [column[0].lower() for column in cursor.description]
    print(function, len(rows))
    for row in rows:
        print(function, tuple(value for name, value in zip(names, row) if name != "table oid"))
