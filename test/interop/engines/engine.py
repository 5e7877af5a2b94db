"""One engine, attached to a catalog: engine.py NAME URL.

It reads a request from each line of its input, and answers with a line: the rows with each value as
text, or an error. A request with "login" connects again first, with a token or at an OIDC provider. One
with "export" reads the scheduled export in that directory. One with "paths" selects those instead of
all columns. Dots separate a path's steps: a field, * for each element of a list, or @ and a map's key.
With "after", PyIceberg reads only the rows that were appended after that snapshot.
"""
import datetime
import decimal
import functools
import importlib
import itertools
import json
import os
import pathlib
import re
import struct
import sys
import tempfile
import urllib.request
import uuid

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
CA = os.environ.get("NYALA_CA_FILE")
CATALOGS = (f"nyala{n}" for n in itertools.count())


def text(value):
    """Converts a value to the model's form, whatever type the engine chose."""
    if value is None:
        return "null"
    if isinstance(value, tuple):  # a struct of Spark or Trino
        value = value.asDict() if hasattr(type(value), "asDict") else dict(zip(value._names, value))
    if isinstance(value, dict):
        return "{" + ",".join(sorted(f"{text(k)}:{text(v)}" for k, v in value.items())) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(text, value)) + "]"
    if isinstance(value, str) and re.fullmatch("[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8}", value):  # Spark has no UUID type
        value = uuid.UUID(value)
    if isinstance(value, uuid.UUID):
        return value.hex
    if isinstance(value, (bytes, bytearray)):
        return value.hex()
    if isinstance(value, float):
        return struct.pack(">d", value).hex()
    if isinstance(value, datetime.datetime):
        return str((value.astimezone(datetime.timezone.utc) - EPOCH) // datetime.timedelta(microseconds=1))
    if isinstance(value, (bool, int, decimal.Decimal, datetime.date)):
        return str(value).lower()
    return value.encode().hex()


def moment(millis):
    return (EPOCH + datetime.timedelta(milliseconds=millis)).isoformat(" ")


def load_extensions(*names):
    """Statements that load DuckDB's extensions from their packages. It must download none."""
    out = "SET autoinstall_known_extensions = false;"
    for name in ("httpfs", "avro", "iceberg") + names:
        folder = pathlib.Path(importlib.import_module("duckdb_extension_" + name).__file__).parent
        out += f"LOAD '{next(folder.rglob(name + '.duckdb_extension'))}';"
    return out


def joined(name, join):
    return f"join {name.format(join)} y using (id)" if join else ""


def selected(paths, each="transform({0}, {1} -> {2})", key="{}['{}']", field="{}.{}"):
    """The select list for paths, in an engine's syntax. field is for the fields inside a list or map."""
    def follow(value, steps, field_here="{}.{}"):
        if not steps:
            return value
        step, *rest = steps
        if step == "*":
            return each.format(value, f"e{len(rest)}", follow(f"e{len(rest)}", rest, field))
        return follow(key.format(value, step[1:]), rest, field) if step[0] == "@" else follow(field_here.format(value, step), rest, field_here)

    return ", ".join(f"{follow(p.split('.')[0], p.split('.')[1:])} as p{i}" for i, p in enumerate(paths)) or "*"


def follow_value(value, steps):
    if value is None or not steps:
        return value
    return [follow_value(v, steps[1:]) for v in value] if steps[0] == "*" else follow_value(value.get(steps[0].lstrip("@")), steps[1:])


def rest_login(token, provider):
    return {"token": token} if token else {"credential": "etl:secret", "oauth2-server-uri": provider} if provider else {}


def attach_duckdb(url, *extensions, token=None, provider=None):
    import duckdb

    db = duckdb.connect()
    db.execute(load_extensions(*extensions) + "SET enable_progress_bar = false;")
    login = "AUTHORIZATION_TYPE 'none'"
    if token or provider:
        secret = f"TOKEN '{token}'" if token else f"CLIENT_ID 'etl', CLIENT_SECRET 'secret', OAUTH2_SERVER_URI '{provider}'"
        db.execute(f"SET GLOBAL s3_endpoint = '{url.split('/')[2]}'; SET GLOBAL s3_url_style = 'path'")  # never Amazon's
        db.execute(f"SET ca_cert_file = '{CA}'; CREATE SECRET n (TYPE iceberg, {secret})")
        login = "SECRET n"
    db.execute(f"ATTACH '' AS nyala (TYPE iceberg, ENDPOINT '{url}', {login}, DEFAULT_SCHEMA 'main')")
    return db


def open_duckdb(url, **login):
    db = attach_duckdb(url, **login)

    def read(table=None, where="true", snapshot=0, millis=0, sql=None, join=None, export=None, paths=()):
        at = f"AT (VERSION => {snapshot})" if snapshot else f"AT (TIMESTAMP => TIMESTAMPTZ '{moment(millis)}')" if millis else ""
        source = f'nyala.main."{table}"'
        if export:  # a function takes the snapshot as an argument
            source, at = f"iceberg_scan('{export}'{f', snapshot_from_id = {snapshot}' if snapshot else ''})", ""
        columns = selected(paths, each="list_transform({0}, lambda {1}: {2})")
        return db.execute(sql.replace("TABLE", source) if sql else f'select {columns} from {source} {at} {joined("nyala.main.{}", join)} where {where}').fetchall()

    return read


def open_duckdb_aside(url):
    os.nice(19)
    return open_duckdb(url)


def open_pyiceberg(url, scan=None, token=None, provider=None):
    from pyiceberg.catalog import load_catalog
    from pyiceberg.table import StaticTable

    catalog = load_catalog("nyala", type="rest", uri=url, ssl={"cabundle": CA} if CA else {}, **rest_login(token, provider))

    def read(table, where="true", snapshot=None, millis=0, join=None, export=None, paths=(), after=None):
        if join:
            return set(read(table)) & set(read(join))
        t = StaticTable.from_metadata(export) if export else catalog.load_table(("main", table))
        if millis:
            snapshot = t.snapshot_as_of_timestamp(millis).snapshot_id
        if scan:
            return scan(t, where, snapshot, paths)
        fields = tuple(re.sub(r"@\w+", "value", p).replace("*", "element") for p in paths)
        if after:
            rows = t.incremental_append_scan(from_snapshot_id_exclusive=after, row_filter=where, selected_fields=fields or ("*",)).to_arrow()
        else:
            rows = t.scan(row_filter=where, snapshot_id=snapshot, selected_fields=fields or ("*",)).to_arrow()
        return [[follow_value(row, p.split(".")) for p in paths] for row in rows.to_pylist(maps_as_pydicts="strict")] if paths else rows_of(rows)

    return read


def open_polars(url, **login):
    import polars

    def follow(value, steps):
        if not steps:
            return value
        step, *rest = steps
        if step == "*":
            return value.list.eval(follow(polars.element(), rest))
        return follow(value.map.get(step[1:]) if step[0] == "@" else value.struct.field(step), rest)

    def scan(table, where, snapshot, paths):
        rows = polars.scan_iceberg(table, snapshot_id=snapshot, reader_override="native").sql(f"select * from self where {where}")
        columns = [follow(polars.col(p.split(".")[0]), p.split(".")[1:]).alias(f"p{i}") for i, p in enumerate(paths)]
        return rows.select(columns or "*").collect().rows()

    return open_pyiceberg(url, scan, **login)


@functools.cache
def clickhouse_session():
    from chdb.session import Session

    os.chdir("/")  # ClickHouse reads only files below the current directory
    return Session()


def open_clickhouse(url, token=None, provider=None):
    import pyarrow

    db, name, login = clickhouse_session(), next(CATALOGS), ""
    if token:
        login = f", auth_header = 'Authorization: Bearer {token}'"
    elif provider:
        login = f", catalog_credential = 'etl:secret', oauth_server_uri = '{provider}'"
    db.query("SET allow_database_iceberg = 1, output_format_arrow_string_as_string = 0")
    db.query(f"CREATE DATABASE {name} ENGINE = DataLakeCatalog('{url}') SETTINGS catalog_type = 'rest', warehouse = 'nyala'{login}")

    def read(table, where="true", snapshot=0, millis=0, sql=None, join=None, export=None, paths=()):
        at = f"SETTINGS iceberg_snapshot_id = {snapshot}" if snapshot else f"SETTINGS iceberg_timestamp_ms = {millis}" if millis else ""
        source = f"icebergLocal('{export}')" if export else f"{name}.`main.{table}`"
        columns = selected(paths, each="arrayMap({1} -> {2}, {0})", field="tupleElement({}, '{}')")
        sql = sql.replace("TABLE", source) if sql else f"select {columns} from {source} x {joined(name + '.`main.{}`', join)} where {where} {at}"
        stream = db.query(sql, "ArrowStream").bytes()
        return rows_of(pyarrow.ipc.open_stream(stream).read_all()) if stream else []

    return read


def open_spark(url, token=None, provider=None):
    from pyspark.sql import SparkSession

    spark = SparkSession.builder.master("local[2]").config(map={
        "spark.driver.host": "127.0.0.1",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.extraClassPath": os.environ["ICEBERG_JARS"] + "/*",
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.ui.enabled": "false",
        "spark.sql.catalog.default_iceberg": "org.apache.iceberg.spark.SparkCatalog",  # for tables that are loaded by path
        "spark.sql.catalog.default_iceberg.type": "hadoop",
        "spark.sql.catalog.default_iceberg.warehouse": tempfile.gettempdir(),
        "spark.sql.catalog.default_iceberg.cache-enabled": "false",
    }).getOrCreate()
    catalog = next(CATALOGS)
    spark.conf.set(f"spark.sql.catalog.{catalog}", "org.apache.iceberg.spark.SparkCatalog")
    settings = {"type": "rest", "uri": url, "cache-enabled": "false", "token-exchange-enabled": "false", **rest_login(token, provider)}
    for key, value in settings.items():
        spark.conf.set(f"spark.sql.catalog.{catalog}.{key}", value)

    def read(table, where="true", snapshot=0, millis=0, sql=None, join=None, export=None, paths=()):
        at = f"VERSION AS OF {snapshot}" if snapshot else f"TIMESTAMP AS OF '{moment(millis)}'" if millis else ""
        if export:  # a view has no versions
            options, at = {"versionAsOf": snapshot} if snapshot else {}, ""
            spark.read.format("iceberg").options(**options).load(export).createOrReplaceTempView("export")
        source = "export" if export else f"{catalog}.main.`{table}`"
        sql = sql or f"select {selected(paths)} from TABLE {at} {joined(catalog + '.main.{}', join)} where {where}"
        return spark.sql(sql.replace("TABLE", source)).collect()

    return read


def open_trino(url, token=None, provider=None):
    import trino

    db = trino.dbapi.connect(host="127.0.0.1", port=int(os.environ["TRINO_PORT"]), user="test", timezone="UTC").cursor()
    name, login = next(CATALOGS), {}
    if token:
        login = {"security": "OAUTH2", "oauth2.token": token}
    elif provider:
        login = {"security": "OAUTH2", "oauth2.credential": "etl:secret", "oauth2.server-uri": provider}
    login = "".join(f""" "iceberg.rest-catalog.{key}" = '{value}',""" for key, value in login.items())
    db.execute(f"""CREATE CATALOG {name} USING iceberg WITH ({login}
        "iceberg.catalog.type" = 'rest', "iceberg.rest-catalog.uri" = '{url}', "iceberg.rest-catalog.vended-credentials-enabled" = 'true',
        "fs.native-s3.enabled" = 'true', "s3.endpoint" = '{url.removesuffix("/iceberg")}', "s3.region" = 'us-east-1', "s3.path-style-access" = 'true')""").fetchall()

    @functools.cache
    def register(export, version):
        table = f"{pathlib.Path(export).name}_v{version}"
        for statement in (f"""CREATE CATALOG IF NOT EXISTS files USING iceberg WITH ("iceberg.catalog.type" = 'TESTING_FILE_METASTORE',
                "hive.metastore.catalog.dir" = 'local://{tempfile.gettempdir()}/metastore', "fs.native-local.enabled" = 'true',
                "local.location" = '/', "iceberg.register-table-procedure.enabled" = 'true')""",
                          "CREATE SCHEMA IF NOT EXISTS files.main",
                          f"CALL files.system.register_table('main', '{table}', 'file://{export}', 'v{version}.metadata.json')"):
            db.execute(statement).fetchall()
        return f'files.main."{table}"'

    def exact(value, column):  # the client gets the shortest digits of a float32
        return struct.unpack("f", struct.pack("f", value))[0] if value is not None and column.type_code == "real" else value

    def read(table, where="true", snapshot=0, millis=0, sql=None, join=None, export=None, paths=()):
        at = f"FOR VERSION AS OF {snapshot}" if snapshot else f"FOR TIMESTAMP AS OF TIMESTAMP '{moment(millis)}'" if millis else ""
        table = table.replace("@", "~")
        source = register(export, pathlib.Path(export, "metadata/version-hint.text").read_text()) if export else f'{name}.main."{table}"'
        sql = sql or f'select {selected(paths, key="element_at({}, {!r})")} from TABLE {at} {joined(name + ".main.{}", join)} where {where}'
        rows = db.execute(sql.replace("TABLE", source)).fetchall()
        columns = db.description
        return [map(exact, row, columns) for row in rows]

    return read


def open_pyarrow(url):
    import pyarrow.parquet

    def read(table, format, paths=()):
        columns = ",".join(p.replace(".*", "").replace("@", "") for p in paths)
        body = urllib.request.urlopen(f"{url.removesuffix('/iceberg')}/api/v1/tables/{table}/rows?format={format}" + (columns and "&columns=" + columns)).read()
        return rows_of(pyarrow.ipc.open_stream(body).read_all() if format == "arrow" else pyarrow.parquet.ParquetFile(pyarrow.BufferReader(body)).read())

    return read


def rows_of(table):
    return zip(*(column.to_pylist(maps_as_pydicts="strict") for column in table.columns))


if __name__ == "__main__":
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # keep the engines' own output out of the responses
    connect = globals()["open_" + sys.argv[1]]
    engine = None if sys.argv[2] == "http:///iceberg" else connect(sys.argv[2])  # without a server, the first request has a login
    for line in sys.stdin:
        try:
            request = json.loads(line)
            if login := request.pop("login", None):
                engine = connect(**login)
            answer = {"rows": [" ".join(map(text, row)) for row in engine(**request)]}
        except Exception as e:
            answer = {"error": f"{type(e).__name__}: {e}"}
        print(json.dumps(answer), file=answers, flush=True)
