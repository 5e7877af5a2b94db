"""Prints what SQLAlchemy's inspector reports. The argument is a URL."""

import sys

import sqlalchemy

engine = sqlalchemy.create_engine(sys.argv[1])
inspector = sqlalchemy.inspect(engine)
print("schemas", inspector.default_schema_name, inspector.get_schema_names())
for schema in None, "main", "system":
    print("tables", schema, sorted(inspector.get_table_names(schema)))
    print("others", inspector.get_view_names(schema), inspector.get_sequence_names(schema), inspector.get_enums(schema))
    print("exists", [inspector.has_table(name, schema) for name in ("events", "gaps", "missing")])

for name in "events", "Page-Views":
    for column in inspector.get_columns(name, "main"):
        print("column", column)
    print("key", inspector.get_pk_constraint(name))
    print("indexes", inspector.get_indexes(name), inspector.get_unique_constraints(name))
    print("constraints", inspector.get_foreign_keys(name), inspector.get_check_constraints(name))
    print("comment", inspector.get_table_comment(name))

events = sqlalchemy.Table("events", sqlalchemy.MetaData(), autoload_with=engine)
query = sqlalchemy.select(events.c.event_id, events.c.total).where(events.c.url.contains("_1", autoescape=True))
with engine.connect() as connection:
    print("rows", connection.execute(query.order_by(events.c.event_id).limit(3)).all())
