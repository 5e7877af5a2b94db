"""Runs ClickHouse's statements for dashboard.go, one for each line of the standard input.

Each statement and each result is a JSON string. A result is CSV.

Usage: dashboard.py DIRECTORY
"""

import json
import sys

from chdb.session import Session


def main(directory: str) -> None:
    session = Session(directory)
    for line in sys.stdin:
        print(json.dumps(str(session.query(json.loads(line), "CSV"))), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
