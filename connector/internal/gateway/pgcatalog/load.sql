-- Fills the catalog from the variable pg_tables. Load first recreates each relation into which this inserts.
CREATE OR REPLACE TABLE memory.pg_private.relations AS
SELECT *, getvariable('pg_schema_oids')[nspname] AS namespace, if(len(keys) > 0, relname || '_pkey', NULL) AS keyname
FROM (SELECT unnest(from_json(getvariable('pg_tables'), '[{"oid": "INT", "nspname": "TEXT", "relname": "TEXT", "keys": ["TEXT"],
  "attributes": [{"attname": "TEXT", "attnotnull": "BOOL", "typname": "TEXT", "digits": "INT", "scale": "INT"}]}]'), max_depth := 2));

CREATE OR REPLACE TABLE memory.pg_private.attributes AS
SELECT a.* EXCLUDE (keys), list_position(keys, attname) AS keynum, t.oid AS atttypid, typlen, typbyval, typalign, typstorage, typcollation
FROM (
  SELECT oid, nspname, relname, keyname, keys, unnest(attributes, max_depth := 2), generate_subscripts(attributes, 1) AS attnum
  FROM memory.pg_private.relations
) a
JOIN memory.pg.pg_type t USING (typname)
ORDER BY nspname, relname, attnum;

-- Tables and their primary keys.
INSERT INTO memory.pg_private.pg_class BY NAME
SELECT *, 10 AS relowner, -1 AS reltuples, 'p' AS relpersistence, true AS relispopulated
FROM (
  SELECT oid, relname, namespace AS relnamespace, 'r' AS relkind, 2 AS relam, len(attributes) AS relnatts, 'd' AS relreplident,
    keyname IS NOT NULL AS relhasindex
  FROM memory.pg_private.relations
  UNION ALL
  SELECT oid + 1, keyname, namespace, 'i', 403, len(keys), 'n', false FROM memory.pg_private.relations WHERE keyname IS NOT NULL
);

INSERT INTO memory.pg.pg_attribute BY NAME
SELECT oid AS attrelid, attname, attnum, attnotnull, atttypid, if(digits > 0, (digits << 16) + scale + 4, -1) AS atttypmod,
  typlen AS attlen, typbyval AS attbyval, typalign AS attalign, typstorage AS attstorage, typcollation AS attcollation,
  -1 AS attstattarget, true AS attislocal
FROM (
  FROM memory.pg_private.attributes
  UNION ALL
  SELECT * REPLACE (oid + 1 AS oid, keynum AS attnum, false AS attnotnull) FROM memory.pg_private.attributes WHERE keynum > 0
);

INSERT INTO memory.pg.pg_index BY NAME
SELECT oid AS indrelid, oid + 1 AS indexrelid, list(attnum ORDER BY keynum) AS indkey, list(0) AS indoption, list(0) AS indclass,
  list(typcollation ORDER BY keynum) AS indcollation, count(*) AS indnatts, count(*) AS indnkeyatts, true AS indisprimary,
  true AS indisunique, true AS indimmediate, true AS indisvalid, true AS indisready, true AS indislive
FROM memory.pg_private.attributes WHERE keynum > 0 GROUP BY oid;

INSERT INTO memory.pg.pg_constraint BY NAME
SELECT oid, relname AS conname, relnamespace AS connamespace, 'p' AS contype, indrelid AS conrelid, oid AS conindid, indkey AS conkey,
  true AS convalidated, true AS conislocal, true AS connoinherit
FROM memory.pg.pg_index JOIN memory.pg_private.pg_class ON oid = indexrelid;

-- The variables of functions.sql. A table precedes a primary key of the same name.
CREATE OR REPLACE TABLE memory.pg_private.names AS
SELECT key AS oid, 'pg_catalog' AS nspname, value AS relname
FROM (SELECT unnest(map_entries(getvariable('pg_catalog_names')), max_depth := 2))
UNION ALL
SELECT oid, getvariable('pg_schema_names')[relnamespace], relname FROM memory.pg_private.pg_class;

SET VARIABLE pg_relation_names = (
  SELECT map(list(oid), list({'nspname': nspname, 'relname': relname, 'quoted': memory.pg.quote_ident(relname)}))
  FROM memory.pg_private.names
);
SET VARIABLE pg_relation_oids = (
  SELECT map(list(spelling), list(oid))
  FROM (SELECT nspname || '.' || relname AS spelling, arg_min(oid, oid % 2) AS oid FROM memory.pg_private.names GROUP BY ALL)
);
SET VARIABLE pg_key_columns = (
  SELECT map(list(oid + 1), list(list_transform(keys, lambda key_: memory.pg.quote_ident(key_)))) FROM memory.pg_private.relations
);
SET VARIABLE pg_index_definitions = (
  SELECT map(list(oid + 1), list(printf('CREATE UNIQUE INDEX %s ON %s.%s USING btree %s',
    memory.pg.quote_ident(keyname), nspname, memory.pg.quote_ident(relname), memory.pg_private.key_list(oid + 1))))
  FROM memory.pg_private.relations
);

-- PostgreSQL's views.
INSERT INTO memory.pg_private.pg_tables BY NAME
SELECT nspname AS schemaname, relname AS tablename, keyname IS NOT NULL AS hasindexes,
  false AS hasrules, false AS hastriggers, false AS rowsecurity
FROM memory.pg_private.relations;

INSERT INTO memory.pg.pg_indexes BY NAME
SELECT nspname AS schemaname, relname AS tablename, keyname AS indexname, memory.pg.pg_get_indexdef(oid + 1) AS indexdef
FROM memory.pg_private.relations WHERE keyname IS NOT NULL;

INSERT INTO memory.pg.pg_stat_user_tables BY NAME
SELECT oid AS relid, nspname AS schemaname, relname FROM memory.pg_private.relations;

INSERT INTO memory.pg_information.tables BY NAME
SELECT 'nyala' AS table_catalog, nspname AS table_schema, relname AS table_name, 'BASE TABLE' AS table_type, 'NO' AS is_insertable_into,
  'NO' AS is_typed
FROM memory.pg_private.relations;

INSERT INTO memory.pg_information.columns BY NAME
SELECT 'nyala' AS table_catalog, nspname AS table_schema, relname AS table_name, attname AS column_name, attnum AS ordinal_position,
  if(attnotnull, 'NO', 'YES') AS is_nullable, getvariable('pg_type_names')[atttypid] AS data_type,
  MAP {'int4': 32, 'int8': 64, 'float4': 24, 'float8': 53, 'numeric': digits}[typname] AS numeric_precision,
  MAP {'int4': 2, 'int8': 2, 'float4': 2, 'float8': 2, 'numeric': 10}[typname] AS numeric_precision_radix,
  if(typname IN ('int4', 'int8', 'numeric'), scale, NULL) AS numeric_scale,
  MAP {'date': 0, 'timestamptz': 6}[typname] AS datetime_precision,
  'nyala' AS udt_catalog, 'pg_catalog' AS udt_schema, typname AS udt_name, 'NO' AS is_identity, 'NEVER' AS is_generated,
  'NO' AS is_updatable
FROM memory.pg_private.attributes;

INSERT INTO memory.pg_information.table_constraints BY NAME
SELECT 'nyala' AS constraint_catalog, nspname AS constraint_schema, keyname AS constraint_name, 'nyala' AS table_catalog,
  nspname AS table_schema, relname AS table_name, 'PRIMARY KEY' AS constraint_type, 'NO' AS is_deferrable, 'NO' AS initially_deferred,
  'YES' AS enforced
FROM memory.pg_private.relations WHERE keyname IS NOT NULL;

INSERT INTO memory.pg_information.key_column_usage BY NAME
SELECT 'nyala' AS constraint_catalog, nspname AS constraint_schema, keyname AS constraint_name, 'nyala' AS table_catalog,
  nspname AS table_schema, relname AS table_name, attname AS column_name, keynum AS ordinal_position
FROM memory.pg_private.attributes WHERE keynum > 0;

INSERT INTO memory.pg_information.constraint_column_usage BY NAME
SELECT * EXCLUDE (ordinal_position, position_in_unique_constraint) FROM memory.pg_information.key_column_usage;
