"""Reads the table visits with Polars' defaults. Prints the seconds, and then a summary of the rows."""

import sys
import time

import connectorx  # noqa: F401 (Polars would import it during the measurement)
import polars
import pyarrow  # noqa: F401

start = time.monotonic()
rows = polars.read_database_uri("select * from visits", sys.argv[1])
print(time.monotonic() - start)
print(rows.height, rows.schema, rows.hash_rows().sum())
