-- On PostgreSQL 15, prints the lines of pgcatalog's postgres.sql.
WITH relations AS (
  SELECT oid, relname, relkind, CASE relnamespace WHEN 11 THEN 'pg' ELSE 'pg_information' END AS destination
  FROM pg_class
  WHERE relnamespace IN (11, 'information_schema'::regnamespace) AND relkind IN ('r', 'v') AND relname NOT LIKE '\_%'
), attributes AS (
  SELECT attrelid, attnum, quote_ident(attname) || ' ' || CASE
      WHEN base.typname IN ('int2vector', '_int2') THEN 'int2[]'
      WHEN base.typname IN ('oidvector', '_oid') THEN 'int4[]'
      WHEN base.typcategory = 'A' THEN 'text[]'
      WHEN base.typname = 'oid' THEN 'int4'
      WHEN base.typname IN ('bool', 'int2', 'int4', 'int8', 'float4', 'float8', 'timestamptz') THEN base.typname::text
      ELSE 'text'
    END || CASE
      WHEN NOT attnotnull THEN ''
      WHEN base.typname = 'bool' THEN ' DEFAULT false'
      WHEN base.typname = 'char' THEN ' DEFAULT '''''
      WHEN base.typname IN ('oid', 'int2', 'int4') THEN ' DEFAULT 0'
      ELSE ''
    END AS definition
  FROM pg_attribute
  JOIN pg_type declared ON declared.oid = atttypid
  JOIN pg_type base ON base.oid = coalesce(nullif(declared.typbasetype, 0), declared.oid)
  WHERE attnum > 0
), scalars AS (
  SELECT oid FROM pg_type WHERE typname IN ('bool', 'bytea', 'char', 'name', 'int2', 'int4', 'int8', 'text', 'oid', 'json', 'jsonb',
    'float4', 'float8', 'bpchar', 'varchar', 'date', 'time', 'timetz', 'timestamp', 'timestamptz', 'interval', 'numeric', 'uuid')
), types AS (
  SELECT * FROM pg_type WHERE oid IN (TABLE scalars) OR typelem IN (TABLE scalars) AND typname LIKE '\_%'
), lines(part, line) AS (
  SELECT 1, '-- Code generated from PostgreSQL 15 by TestCatalogIsPostgreSQLs with -update. DO NOT EDIT.'
  UNION ALL
  SELECT DISTINCT 2, format('CREATE SCHEMA memory.%s;', destination) FROM relations
  UNION ALL
  SELECT 3, format('CREATE OR REPLACE TABLE memory.%s.%s(%s);', destination, relname, string_agg(definition, ', ' ORDER BY attnum))
  FROM relations JOIN attributes ON attrelid = oid
  GROUP BY destination, relname
  UNION ALL
  SELECT 4, 'INSERT INTO memory.pg.pg_type VALUES' || string_agg(format(E'\n  (%s)', literals), ',' ORDER BY oid) || ';'
  FROM types, LATERAL (SELECT string_agg(quote_nullable(value), ',') AS literals FROM json_each_text(to_json(types))) fields
  UNION ALL
  SELECT 5, format('SET VARIABLE pg_type_names = MAP {%s};', string_agg(format('%s: %L', oid, format_type(oid, NULL)), ', ' ORDER BY oid))
  FROM types
  UNION ALL
  SELECT 6, format('SET VARIABLE pg_catalog_names = MAP {%s};', string_agg(format('%s: %L', oid, relname), ', ' ORDER BY oid))
  FROM relations WHERE destination = 'pg' AND relkind = 'r'
)
SELECT line FROM lines ORDER BY part, line COLLATE "C"
