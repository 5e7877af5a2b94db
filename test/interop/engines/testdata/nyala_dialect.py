# The dialect that users pasted from docs/query/dashboards.md before the Python client existed. It must keep working.
import duckdb_engine
from sqlalchemy import types
from sqlalchemy.dialects import registry

TYPES = {"BOOLEAN": types.Boolean, "INTEGER": types.Integer, "BIGINT": types.BigInteger, "FLOAT": types.Float, "DOUBLE": types.Float,
         "DATE": types.Date, "TIMESTAMP WITH TIME ZONE": types.TIMESTAMP, "BLOB": types.LargeBinary}


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def column_type(name):
    if name.startswith("DECIMAL("):
        return types.Numeric(*map(int, name[8:-1].split(",")))
    return TYPES.get(name, types.String)()


def always(value):
    return lambda self, connection, schema=None, filter_names=None, **_: [((schema, name), value) for name in filter_names or []]


class Nyala(duckdb_engine.Dialect):
    supports_statement_cache, supports_native_decimal = False, True
    # SQLAlchemy 2 would look for these in PostgreSQL's catalog.
    get_multi_foreign_keys = get_multi_unique_constraints = get_multi_check_constraints = always([])
    get_multi_pk_constraint, get_multi_table_comment = always({"constrained_columns": []}), always({"text": None})
    get_multi_table_options = always({})

    def create_connect_args(self, url):
        return (), dict(url.query, address=f"{url.host}:{url.port or 7481}", token=url.password)

    def connect(self, address, token, ca_file=None, **options):
        db = super().connect(database=":memory:", **options)
        scheme, login = "http", "AUTHORIZATION_TYPE 'none'"
        if ca_file:
            db.execute(f"SET ca_cert_file = {literal(ca_file)}")
        if token:
            db.execute(f"CREATE SECRET nyala (TYPE iceberg, TOKEN {literal(token)})")
            scheme, login = "https", "SECRET nyala"
        endpoint = literal(f"{scheme}://{address}/iceberg")
        db.execute(f"ATTACH '' AS nyala (TYPE iceberg, ENDPOINT {endpoint}, {login}, DEFAULT_SCHEMA 'main')")
        db.execute("USE nyala.main; SET TimeZone = 'UTC'")
        return db

    def get_columns(self, connection, table_name, schema=None, **_):
        names = self.identifier_preparer
        rows = connection.exec_driver_sql(f"DESCRIBE {names.quote_schema(schema or 'main')}.{names.quote(table_name)}")
        return [{"name": row[0], "type": column_type(row[1]), "nullable": row[2] == "YES", "default": None} for row in rows]

    def get_multi_columns(self, connection, **options):
        return self._default_multi_reflect(self.get_columns, connection, **options)


registry.register("duckdb.nyala", __name__, "Nyala")
