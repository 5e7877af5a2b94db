"""Gets, in parts that fit into a request."""

from collections.abc import Iterable
from functools import partial
from typing import Any

from ._decode import Row, fields_of, row_converter
from ._encode import BYTES_MAX, Schema
from ._errors import ServerError
from ._put import Texts, collect
from ._query import Lookup, body_of, node_waits, parameters_of
from ._request import Request, expect
from ._routes import SCHEMA_CHANGES_MAX, Routes
from ._transport import Response, Transport

_KEYS_MAX = 10_000
_HEAD = b'{"keys":['


async def get_many(routes: Routes, transport: Transport, keys: Iterable[object], lookup: Lookup) -> list[Row | None]:
    async def encode(schema: Schema) -> Texts:
        return Texts([schema.key(key, number) for number, key in enumerate(keys, 1)], b",")

    first = parameters_of(lookup, Lookup.__optional_keys__)
    columns = first.pop("columns", None)
    tail = b'],"columns":' + body_of(columns) + b"}" if columns else b"]}"
    call = routes.cluster.call(transport, lookup.get("deadline"), lookup.get("timeout"))
    keys = collect(keys)
    if not keys:
        return []
    schema, encoded = await routes.encode(call, encode)
    rows: list[Row | None] = []
    keys_max, changes, at = _KEYS_MAX, 0, 0
    while len(rows) < len(encoded):
        part, count = encoded.part(len(rows), keys_max, BYTES_MAX - len(_HEAD + tail))
        query = ({"at": at} if rows else first) | {"schema": schema.tag}
        request = Request(call, "POST", routes.path + "/get", query, _HEAD + part + tail, node_waits=node_waits(query), keys=count)
        try:
            found, at = await request.json(partial(_rows, schema, bool(columns), count))
            rows += found
        except ServerError as error:
            if error.code == "schema_changed" and changes < SCHEMA_CHANGES_MAX:
                schema = await routes.fetch_schema(call)
                encoded, rows, changes = await encode(schema), [], changes + 1
            elif error.status == 413 and count > 1:
                keys_max = (count + 1) // 2
            else:
                raise
    return rows


def _rows(schema: Schema, has_columns: bool, count: int, body: Any, response: Response) -> tuple[list[Row | None], int]:
    """Returns the rows of a response, and its timestamp."""
    if len(expect(list, body["rows"])) != count:
        raise ValueError("want one row for each key")
    convert = row_converter(fields_of(body["columns"])) if has_columns or body.get("columns") else schema.convert
    return [None if row is None else convert(expect(dict, row)) for row in body["rows"]], int(response.headers["Nyala-Timestamp"])
