"""What the Python programs have in common. Each prints what it reads from the table kinds. Its argument is a URL."""

import sys

URL = sys.argv[1]
EVERYTHING = "select * from kinds order by id"

# PostgreSQL cannot compare the other columns, which are JSON.
COMPARABLE = "flag i8 i16 i32 i64 f32 f64 price words bytes day instant key props".split()


def comparisons(row, placeholder, columns=COMPARABLE):
    """Yields a label, a statement and its parameter. The parameter is a value that the driver has read."""
    for column in columns:
        for operator in "=", ">":
            yield f"{column} {operator}", f"select id from kinds where {column} {operator} {placeholder} order by id", row[column]
