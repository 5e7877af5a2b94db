"""A table's schema, writes and sources: the requests that puts, gets and writers share."""

import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Literal, TypeVar
from urllib.parse import quote

from ._cluster import Call, Cluster
from ._encode import Schema
from ._errors import Rejected
from ._request import Request, Write, expect

log = logging.getLogger("nyala")

T = TypeVar("T")

Op = Literal["upsert", "insert", "update", "merge", "delete"]

SCHEMA_CHANGES_MAX = 10  # that one call follows


@dataclass(frozen=True)
class Written:
    rows: int
    ignored: int  # rows that changed nothing
    timestamp: int  # all rows are visible from then on


class Routes:
    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name, self.path = cluster, name, "/api/v1/tables/" + quote(name, safe="")
        self.schema: Schema | None = None  # a stale one is harmless, because nodes check its tag
        self._warning = ""  # the last one from a node, so that a loop of writes logs it once

    async def fetch_schema(self, call: Call) -> Schema:
        schema = self.schema = await Request(call, "GET", self.path + "/schema").json(lambda body, _: Schema(body))
        return schema

    async def encode(self, call: Call, encode: Callable[[Schema], Awaitable[T]]) -> tuple[Schema, T]:
        """Encodes by the cached schema. Only the current one may reject a value, because its column may be new."""
        if schema := self.schema:
            try:
                return schema, await encode(schema)
            except Rejected:
                current = await self.fetch_schema(call)
                if current.tag == schema.tag:
                    raise
        else:
            current = await self.fetch_schema(call)
        return current, await encode(current)

    async def write(self, call: Call, schema: Schema, body: bytes, write: Write, **parameters: object) -> tuple[Written, Any]:
        """Returns the result of a write, and its field "returned" or None."""

        def written(body: Any, _: object) -> tuple[Written, Any]:
            result = Written(expect(int, body["rows"]), expect(int, body["ignored"]), expect(int, body["timestamp"]))
            if (warning := body.get("warning")) and warning != self._warning:
                self._warning = warning
                log.warning("table %s: %s", self.name, warning)
            return result, body.get("returned")

        # Without keep_nulls, a node of release 0.7.0 stores a column's default for null.
        query = parameters | {"schema": schema.tag, "keep_nulls": "true"}
        return await Request(call, "POST", self.path + "/rows", query, body, write=write).json(written)

    async def last_write(self, call: Call, source: str) -> tuple[int, int, bool] | None:
        """Returns the sequence number of a source's last request, its number of rows, and whether it is complete."""

        def last(body: Any, _: object) -> tuple[int, int, bool] | None:
            if not body["writes"]:
                return None
            write = body["writes"][-1]
            return expect(int, write["sequence"]), expect(int, write["rows"]), bool(write["timestamp"])

        return await Request(call, "GET", self._source(source)).json(last)

    async def delete_source(self, call: Call, source: str) -> None:
        await Request(call, "DELETE", self._source(source)).json(lambda body, _: body["writes"])

    def _source(self, source: str) -> str:
        return f"{self.path}/sources/{quote(source, safe='')}"
