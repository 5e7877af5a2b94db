"""Runs ClickHouse's statements for dashboard_clickhouse.go, until the standard input ends.

Each statement and each result is a line with its length in bytes, followed by these bytes. A result is in the format TabSeparated.

Usage: dashboard.py DIRECTORY
"""

import sys

from chdb.session import Session


def main(directory: str) -> None:
    session = Session(directory)
    statements, results = sys.stdin.buffer, sys.stdout.buffer
    while length := statements.readline():
        statement = statements.read(int(length)).decode()
        result = session.query(statement, "TabSeparated").bytes()
        results.write(b"%d\n%b" % (len(result), result))
        results.flush()
    session.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
