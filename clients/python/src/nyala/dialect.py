"""The SQLAlchemy dialect duckdb+nyala://:TOKEN@HOST:PORT?ca_file=FILE&time_zone=ZONE, which an entry point registers.

A plain duckdb:// URL does not work, because each connection must attach the catalog, and DuckDB lists no columns for an unread table.
"""

from collections.abc import Callable
from typing import Any

import duckdb_engine
from sqlalchemy import types

from ._client import Client

_TYPES: dict[str, Callable[[], object]] = {
    "BOOLEAN": types.Boolean,
    "INTEGER": types.Integer,
    "BIGINT": types.BigInteger,
    "FLOAT": types.Float,
    "DOUBLE": types.Float,
    "DATE": types.Date,
    "TIMESTAMP WITH TIME ZONE": types.TIMESTAMP,
    "BLOB": types.LargeBinary,
}


def _column_type(name: str) -> object:
    if name.startswith("DECIMAL(") and name.endswith(")"):
        precision, scale = name[8:-1].split(",")
        return types.Numeric(int(precision), int(scale))
    return _TYPES.get(name, types.String)()


def _always(value: object) -> Any:
    return lambda self, connection, schema=None, filter_names=None, **_: [((schema, name), value) for name in filter_names or []]


class Dialect(duckdb_engine.Dialect):  # type: ignore[misc, unused-ignore]
    supports_statement_cache, supports_native_decimal = False, True
    # SQLAlchemy 2 would look for these in PostgreSQL's catalog.
    get_multi_foreign_keys = get_multi_unique_constraints = get_multi_check_constraints = _always([])
    get_multi_pk_constraint, get_multi_table_comment = _always({"constrained_columns": []}), _always({"text": None})
    get_multi_table_options = _always({})

    def create_connect_args(self, url: Any) -> Any:
        return (), dict(url.query, address=f"{f'[{url.host}]' if ':' in url.host else url.host}:{url.port or 7481}", token=url.password)

    def connect(self, *_: Any, **options: Any) -> Any:
        time_zone = options.pop("time_zone", "UTC")
        with Client(options.pop("address"), token=options.pop("token"), ca_file=options.pop("ca_file", None), attempts=1) as client:
            db = super().connect(database=":memory:", **options)
            client._attach(db, time_zone)
        return db

    def get_columns(self, connection: Any, table_name: str, schema: str | None = None, **_: Any) -> Any:
        names = self.identifier_preparer
        rows = connection.exec_driver_sql(f"DESCRIBE {names.quote_schema(schema or 'main')}.{names.quote(table_name)}")
        return [{"name": row[0], "type": _column_type(row[1]), "nullable": row[2] == "YES", "default": None} for row in rows]

    def get_multi_columns(self: Any, connection: Any, *_: Any, **options: Any) -> Any:
        return self._default_multi_reflect(self.get_columns, connection, **options)
