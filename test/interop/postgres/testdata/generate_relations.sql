-- On PostgreSQL 15, prints the lines of pgcatalog's relations.txt.
WITH columns AS (
  SELECT attrelid, attnum, format('%s:%s%s', attname, base.typname, CASE WHEN attnotnull THEN '!' END) AS definition
  FROM pg_attribute
  JOIN pg_type declared ON declared.oid = atttypid
  JOIN pg_type base ON base.oid = coalesce(nullif(declared.typbasetype, 0), declared.oid)
  WHERE attnum > 0
), lines(line) AS (
  SELECT '# Generated from PostgreSQL 15 by TestCatalogIsPostgreSQLs with -update. A line has a relation and its columns. ! is NOT NULL.'
  UNION ALL
  SELECT format('%s.%s %s', relnamespace::regnamespace, relname, string_agg(definition, ' ' ORDER BY attnum))
  FROM pg_class JOIN columns ON attrelid = oid
  WHERE relnamespace IN (11, 'information_schema'::regnamespace) AND relkind IN ('r', 'v') AND relname NOT LIKE '\_%'
  GROUP BY relnamespace, relname
)
SELECT line FROM lines ORDER BY line COLLATE "C"
