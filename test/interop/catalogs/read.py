"""Reads tables through a REST catalog with PyIceberg.

Each line of the input is a JSON object with the catalog's "url" and a "table". The answer is a line with the table's rows, properties
and column comments, or with an "error".
"""

import json
import os
import sys

from chdb.session import Session
from pyiceberg.catalog import load_catalog


def texts(rows):
    return sorted(" ".join(f"{name}={value}" for name, value in row.items() if name != "at" and value is not None) for row in rows)


def read_with_clickhouse(loaded):
    """ClickHouse opens the catalog's metadata file, whose schemas can have other ids than those in the manifests."""
    location = loaded.location().removeprefix("file://")
    name = "/".join(loaded.metadata_location.split("/")[-2:])
    query = f"select * from icebergLocal('{location}', settings iceberg_metadata_file_path = '{name}')"
    with Session() as session:
        lines = session.query(query + " settings output_format_json_quote_64bit_integers = 0", "JSONEachRow").bytes().splitlines()
    return texts(json.loads(line) for line in lines)


def read(url, table):
    loaded = load_catalog("test", type="rest", uri=url).load_table(table)
    rows = texts(loaded.scan().to_arrow().to_pylist())
    if (others := read_with_clickhouse(loaded)) != rows:
        return {"error": f"PyIceberg reads {rows}, but ClickHouse {others}"}
    return {
        "rows": rows,
        "properties": loaded.properties,
        "comments": {field.name: field.doc for field in loaded.schema().fields if field.doc},
    }


def comment(url, table, column, text):
    with load_catalog("test", type="rest", uri=url).load_table(table).update_schema() as update:
        update.update_column(column, doc=text)
    return {}


os.chdir("/")  # ClickHouse reads only files below the current directory
for line in sys.stdin:
    request = json.loads(line)
    try:
        answer = comment(**request) if "column" in request else read(**request)
    except Exception as error:
        answer = {"error": repr(error)}
    print(json.dumps(answer), flush=True)
