-- Statements whose rows and column types must be PostgreSQL's. Most are like those of tools that we cannot run. A blank line ends each.

-- Npgsql 4.0, which Power BI uses, loads the types
SELECT space.nspname, t.typname, t.oid, t.typrelid, t.typbasetype,
  CASE WHEN pg_proc.proname = 'array_recv' THEN 'a' ELSE t.typtype END AS type,
  CASE WHEN pg_proc.proname = 'array_recv' THEN t.typelem WHEN t.typtype = 'r' THEN rngsubtype ELSE 0 END AS elemoid,
  CASE WHEN pg_proc.proname IN ('array_recv', 'oidvectorrecv') THEN 3 /* last */ ELSE 0 END AS ord
FROM pg_type AS t
JOIN pg_namespace AS space ON (space.oid = t.typnamespace)
JOIN pg_proc ON pg_proc.oid = t.typreceive
LEFT OUTER JOIN pg_class AS owner ON (owner.oid = t.typrelid)
LEFT OUTER JOIN pg_type AS element ON (element.oid = t.typelem)
LEFT OUTER JOIN pg_range ON (pg_range.rngtypid = t.oid)
WHERE (t.typtype IN ('b', 'r', 'e', 'd') OR (t.typtype = 'p' AND t.typname IN ('record', 'void')))
  AND t.oid IN (16, 17, 20, 22, 23, 25, 30, 114, 700, 701, 1009, 1016, 1082, 1184, 1700, 2249, 2278, 2950)
ORDER BY ord, t.oid

-- Npgsql loads the labels of enums: no rows
SELECT pg_type.oid, enumlabel FROM pg_enum JOIN pg_type ON pg_type.oid = enumtypid ORDER BY oid, enumsortorder

-- Power BI reads the character set
select character_set_name from INFORMATION_SCHEMA.character_sets

-- Power BI lists the columns
select COLUMN_NAME, ORDINAL_POSITION, IS_NULLABLE, case when (data_type like '%unsigned%') then DATA_TYPE || ' unsigned' else DATA_TYPE end
from INFORMATION_SCHEMA.columns where TABLE_SCHEMA = 'main' and TABLE_NAME = 'kinds' order by TABLE_SCHEMA, TABLE_NAME, ORDINAL_POSITION

-- Power BI lists the keys
select k.CONSTRAINT_SCHEMA || '_' || k.CONSTRAINT_NAME as INDEX_NAME, u.COLUMN_NAME, u.ORDINAL_POSITION,
  case when k.CONSTRAINT_TYPE = 'PRIMARY KEY' then 'Y' else 'N' end as PRIMARY_KEY
from INFORMATION_SCHEMA.table_constraints k inner join INFORMATION_SCHEMA.key_column_usage u
  on k.CONSTRAINT_SCHEMA = u.CONSTRAINT_SCHEMA and k.CONSTRAINT_NAME = u.CONSTRAINT_NAME and k.TABLE_NAME = u.TABLE_NAME
where k.TABLE_SCHEMA = 'main' and k.TABLE_NAME = 'kinds' and k.CONSTRAINT_TYPE in ('PRIMARY KEY', 'UNIQUE')
order by 1, u.ORDINAL_POSITION

-- pgAdmin connects
SELECT set_config('bytea_output', 'hex', false) FROM pg_show_all_settings() WHERE name = 'bytea_output'

-- pgAdmin describes the database
SELECT db.datname, db.datallowconn, pg_encoding_to_char(db.encoding) AS serverencoding, datistemplate
FROM pg_catalog.pg_database db WHERE db.datname = current_database()

-- DBeaver lists the indexes
SELECT i.indkey, i.indoption, i.indnatts, i.indisprimary, i.indkey AS keys, c.relname, pg_catalog.pg_get_expr(i.indpred, i.indrelid) AS predicate,
  pg_catalog.pg_stat_get_numscans(i.indexrelid) * NULL AS scans
FROM pg_catalog.pg_index i INNER JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid WHERE i.indrelid = 'main.kinds'::regclass

-- pgcli lists the columns
SELECT n.nspname schema_name, c.relname table_name, a.attname column_name, a.atttypid::regtype::text type_name, a.atthasdef AS has_default
FROM pg_catalog.pg_attribute a INNER JOIN pg_catalog.pg_class c ON a.attrelid = c.oid
INNER JOIN pg_catalog.pg_namespace n ON c.relnamespace = n.oid
WHERE c.relkind = ANY('{r,p,f}') AND n.nspname = 'main' AND NOT a.attisdropped AND a.attnum > 0 ORDER BY 1, 2, a.attnum

-- a function of a type is a number that prints as a name
SELECT oid, typinput, typreceive::text, typreceive::oid, typmodin, typinput = 'array_in'::regproc FROM pg_type
WHERE typreceive != 0 AND oid IN (25, 1009) ORDER BY oid

-- all columns of a type, also through a subquery
SELECT * FROM (SELECT * FROM pg_type WHERE typname = 'numeric') t

-- so is a reference to a relation, a type or a schema
SELECT 'kinds'::regclass, to_regclass('main.kinds'), to_regclass('missing'), 23::regtype, 'int8'::regtype::oid, relnamespace::regnamespace,
  oid::regclass AS relation, oid::regclass = 'kinds'::regclass, oid::regclass::text || '!'
FROM pg_class WHERE oid = 'kinds'::regclass

-- arrays of references
SELECT ARRAY[oid::regclass], ARRAY(SELECT 'int4[]'::regtype), array_agg(oid::regclass), array_to_string('{16,23}'::oid[]::regtype[], '+'),
  ARRAY[oid::regclass]::text[] AS names
FROM pg_class WHERE oid = ANY('{kinds}'::regclass[]) GROUP BY oid

-- references sort by their number
SELECT oid::regtype AS type FROM pg_type WHERE oid IN (16, 20, 23) ORDER BY 1

-- a vector starts at 0
SELECT indkey, indkey[0] AS first, indkey[1] AS second, indkey[2] AS missing, indkey[-1] AS negative, indkey::text AS words,
  array_lower(indkey, 1), array_upper(indkey, 1), array_length(indkey, 1), 2 = ANY(indkey) AS has, indcollation,
  array_position(indkey, 1::int2)
FROM pg_index WHERE indrelid = 'kinds'::regclass

-- a vector in a condition, a slice and a common table expression
WITH keys AS (SELECT indkey AS numbers, indnatts AS size FROM pg_index WHERE indrelid = 'kinds'::regclass AND indkey = '2 1')
SELECT numbers[0] AS first, numbers[1:1] AS rest, numbers[:0] AS start, numbers[-1:5] AS everything, numbers[nullif(size, 2)] AS unknown,
  generate_subscripts(numbers, 1) AS n
FROM keys ORDER BY n

-- references in other functions
SELECT concat(oid::regclass, '!'), format('%s', oid::regclass), pg_table_is_visible(oid::regclass), coalesce(NULL, oid::regclass),
  has_table_privilege(oid::regclass, 'select'), oid::regclass::oid = oid AS same, oid::int > 0 AS positive
FROM pg_class WHERE oid IN ('kinds'::regclass, 'main.kinds_pkey'::regclass) AND relkind = 'r'::"char"

-- the columns of a key, by subscripts
SELECT n, attname FROM pg_index, generate_subscripts(indkey, 1) AS n, pg_attribute
WHERE indrelid = 'kinds'::regclass AND attrelid = indrelid AND attnum = indkey[n] ORDER BY n

-- the columns of a key, as most recipes find them
SELECT a.attname, format_type(a.atttypid, a.atttypmod) FROM pg_index i
JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY(i.indkey) WHERE i.indrelid = 'kinds'::regclass AND i.indisprimary ORDER BY 1

-- the columns of a key, in their order
SELECT k.number, k.position FROM pg_index, unnest(indkey) WITH ORDINALITY AS k(number, position) WHERE indrelid = 'kinds'::regclass ORDER BY 2

-- the columns of a constraint are an ordinary array
SELECT conkey, conkey[1] AS first, contype FROM pg_constraint WHERE conrelid = 'kinds'::regclass

-- the settings
SELECT name, setting FROM pg_settings WHERE name IN ('TimeZone', 'DateStyle', 'max_index_keys') ORDER BY 1

-- the time zones
SELECT name, utc_offset, is_dst FROM pg_timezone_names WHERE name IN ('UTC', 'Asia/Kolkata') ORDER BY 1
