-- On PostgreSQL 15, prints the lines of pgcatalog's postgres.sql.
WITH scalars AS (
  SELECT oid FROM pg_type WHERE typname IN ('bool', 'bytea', 'char', 'name', 'int2', 'int4', 'int8', 'text', 'oid', 'json', 'jsonb',
    'float4', 'float8', 'bpchar', 'varchar', 'date', 'time', 'timetz', 'timestamp', 'timestamptz', 'interval', 'numeric', 'uuid',
    'int2vector', 'oidvector', 'regclass', 'regnamespace', 'regproc', 'regtype', 'record', 'void')
), types AS (
  SELECT * FROM pg_type WHERE oid IN (TABLE scalars) OR typelem IN (TABLE scalars) AND typname LIKE '\_%'
), fields AS (
  SELECT types.oid, attnum, atttypid = 'regproc'::regtype AS is_function, to_jsonb(types) ->> attname AS value
  FROM types, pg_attribute WHERE attrelid = 'pg_type'::regclass AND attnum > 0
), type_rows AS (
  SELECT oid, string_agg(quote_nullable(CASE WHEN is_function THEN value::regproc::oid::text ELSE value END), ',' ORDER BY attnum) AS literals
  FROM fields GROUP BY oid
), functions AS (
  SELECT * FROM pg_proc WHERE proname IN (SELECT value FROM fields WHERE is_function)
), lines(part, line) AS (
  SELECT 1, '-- Code generated from PostgreSQL 15 by TestCatalogIsPostgreSQLs with -update. DO NOT EDIT.'
  UNION ALL
  SELECT 2, 'INSERT INTO memory.pg.pg_type VALUES' || string_agg(format(E'\n  (%s)', literals), ',' ORDER BY oid) || ';' FROM type_rows
  UNION ALL
  SELECT 3, format('SET VARIABLE pg_type_names = MAP {%s};', string_agg(format('%s: %L', oid, format_type(oid, NULL)), ', ' ORDER BY oid))
  FROM types
  UNION ALL
  SELECT 4, 'INSERT INTO memory.pg.pg_proc (oid, proname, pronamespace, proowner, prokind, prorettype, pronargs, proargtypes) VALUES' ||
    string_agg(format(E'\n  (%s,%L,%s,%s,%L,%s,%s,[%s])', oid, proname, pronamespace, proowner, prokind, prorettype, pronargs,
      array_to_string(proargtypes, ',')), ',' ORDER BY oid) || ';'
  FROM functions
  UNION ALL
  SELECT 5, format('SET VARIABLE pg_catalog_names = MAP {%s};', string_agg(format('%s: %L', oid, relname), ', ' ORDER BY oid))
  FROM pg_class WHERE relnamespace = 11 AND relkind = 'r'
)
SELECT line FROM lines ORDER BY part
