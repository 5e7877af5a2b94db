"""Polars with its default settings, which read through connectorx, and with ADBC."""

import polars
from kinds import COMPARABLE, EVERYTHING, URL, comparisons


def show(label, frame):
    print(label, frame.schema, *frame.sort("id").to_dicts(), sep="\n")


show("connectorx", polars.read_database_uri(EVERYTHING, URL))
show("in parts", polars.read_database_uri("select * from kinds", URL, partition_on="id", partition_num=2))

frame = polars.read_database_uri(EVERYTHING, URL, engine="adbc")
show("adbc", frame)

# connectorx has no parameters. with_adbc.py says why two columns are missing.
columns = [column for column in COMPARABLE if column not in ("price", "key")]
for label, sql, value in comparisons(frame.row(1, named=True), "$1", columns):
    found = polars.read_database_uri(sql, URL, engine="adbc", execute_options={"parameters": [value]})
    print("adbc", label, found["id"].to_list())
