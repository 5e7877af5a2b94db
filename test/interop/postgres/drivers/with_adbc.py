"""Arrow's ADBC driver, which reads with a binary COPY."""

import adbc_driver_postgresql.dbapi
from kinds import COMPARABLE, EVERYTHING, URL, comparisons

with adbc_driver_postgresql.dbapi.connect(URL) as connection, connection.cursor() as cursor:
    cursor.execute(EVERYTHING)
    table = cursor.fetch_arrow_table()
    rows = table.to_pylist()
    print(table.schema, *rows, sep="\n")

    # The driver returns a decimal as text and a UUID as bytes, which PostgreSQL would not compare with their columns.
    columns = [column for column in COMPARABLE if column not in ("price", "key")]
    for label, sql, value in comparisons(rows[1], "$1", columns):
        cursor.execute(sql, [value])
        print(label, [row[0] for row in cursor.fetchall()])

    print(connection.adbc_get_table_schema("kinds", db_schema_filter="main"))
    (catalog,) = connection.adbc_get_objects(catalog_filter="nyala", db_schema_filter="main").read_all().to_pylist()
    for found in catalog["catalog_db_schemas"][0]["db_schema_tables"]:
        # The driver's queries of the columns have no ORDER BY.
        print(found["table_name"], *sorted(found["table_columns"], key=lambda column: column["ordinal_position"]), sep="\n")
        for constraint in found["table_constraints"]:
            print(constraint["constraint_name"], constraint["constraint_type"], sorted(constraint["constraint_column_names"]))
