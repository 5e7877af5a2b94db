"""DuckDB's postgres extension, which sends its conditions to the server."""

from pathlib import Path

import duckdb
import duckdb_extension_postgres_scanner as package
from kinds import COMPARABLE, URL, comparisons

connection = duckdb.connect(config={"autoinstall_known_extensions": False})
connection.load_extension(str(next(Path(package.__path__[0]).rglob("*.duckdb_extension"))))
connection.execute(f"attach '{URL}' as nyala (type postgres, read_only); use nyala.main")

print(*connection.execute("describe kinds").fetchall(), sep="\n")
rows = connection.execute("select * from kinds order by id").to_arrow_table().to_pylist()
print(*rows, sep="\n")
for label, sql, value in comparisons(rows[1], "$1", COMPARABLE):
    print(label, [row[0] for row in connection.execute(sql, [value]).fetchall()])
print(connection.execute("select count(*) from kinds").fetchall())
