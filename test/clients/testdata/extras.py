"""Reads a row through each of the Python client's extras."""

import os
import time

import nyala

client = nyala.Client(os.environ["NODES"].split(","), ca_file="ca.crt", token=os.environ["NYALA_TOKEN"])
texts = client.table("texts")
texts.put({"id": -2, "text": "O'Neil"})
assert {"id": -2} in texts.arrow(columns=["id"]).to_pylist()

time.sleep(1)  # DuckDB sees the row from the next second on
assert client.duckdb().sql("select text from texts where id = -2").fetchone() == ("O'Neil",)
texts.put({"id": -2}, op="delete")
