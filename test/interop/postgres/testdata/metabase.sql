-- Statements like those of Metabase's PostgreSQL driver. A blank line ends each.

-- the tables
SELECT "s"."nspname" AS "schema", "t"."relname" AS "name", CASE "t"."relkind" WHEN 'r' THEN 'TABLE' ELSE NULL END AS "type",
  "note"."description", NULLIF("usage"."n_dead_tup", 0) AS "estimate"
FROM "pg_catalog"."pg_namespace" AS "s"
INNER JOIN "pg_catalog"."pg_class" AS "t" ON "t"."relnamespace" = "s"."oid"
LEFT JOIN "pg_catalog"."pg_description" AS "note" ON ("note"."classoid" = 'pg_class'::regclass) AND ("note"."objoid" = "t"."oid")
LEFT JOIN "pg_stat_user_tables" AS "usage" ON ("usage"."relname" = "t"."relname") AND ("usage"."schemaname" = "s"."nspname")
WHERE ("s"."nspname" !~ '^pg_') AND ("s"."nspname" <> 'information_schema') AND t.relkind in ('r', 'v')
ORDER BY "type" ASC, "schema" ASC, "name" ASC

-- the privileges
with granted as (
  select NULL as role, r.schemaname as schema, r.relation as table,
    pg_catalog.has_any_column_privilege(current_user, '"' || r.schemaname || '"."' || r.relation || '"', 'select') as select,
    pg_catalog.has_table_privilege(current_user, '"' || r.schemaname || '"."' || r.relation || '"', 'delete') as delete
  from (select schemaname, tablename as relation from pg_catalog.pg_tables
    union select schemaname, viewname from pg_catalog.pg_views
    union select schemaname, matviewname from pg_catalog.pg_matviews) r
  where r.schemaname !~ '^pg_|^information' and pg_catalog.has_schema_privilege(current_user, r.schemaname, 'usage'))
select g.* from granted g order by 2, 3

-- the fields
SELECT "f"."table_name" AS "table-name", "f"."ordinal_position" - 1 AS "position", "f"."column_name",
  FORMAT('"%s"."%s"', "f"."udt_schema", "f"."udt_name") AS "type", "keys"."column_name" IS NOT NULL AS "key?",
  COL_DESCRIPTION(CAST(CAST(FORMAT('%I.%I', CAST("f"."table_schema" AS TEXT), "f"."table_name") AS REGCLASS) AS OID),
    "f"."ordinal_position") AS "comment",
  "column_default" LIKE '%nextval(%' AS "serial", "is_nullable", "is_identity", "is_generated"
FROM "information_schema"."columns" AS "f"
LEFT JOIN (SELECT "u"."table_name", "u"."column_name" FROM "information_schema"."key_column_usage" AS "u"
    INNER JOIN "information_schema"."table_constraints" AS "k" ON "k"."constraint_name" = "u"."constraint_name"
    WHERE "k"."constraint_type" = 'PRIMARY KEY') AS "keys"
  ON ("keys"."table_name" = "f"."table_name") AND ("keys"."column_name" = "f"."column_name")
WHERE "f"."table_schema" IN ('main')
UNION ALL
SELECT "relname", "attnum" - 1, "attname", FORMAT('%s', "typname"), FALSE, COL_DESCRIPTION("v"."oid", "attnum"), FALSE, NULL, NULL, NULL
FROM "pg_catalog"."pg_class" AS "v" INNER JOIN "pg_catalog"."pg_attribute" ON "attrelid" = "v"."oid"
INNER JOIN "pg_catalog"."pg_type" AS "y" ON "y"."oid" = "atttypid" WHERE "relkind" = 'm'
ORDER BY "table-name" ASC, "position" ASC

-- the enums: no rows
SELECT typname FROM pg_type WHERE oid IN (SELECT DISTINCT enumtypid FROM pg_enum)

-- the foreign keys: no rows
SELECT "child"."attname", "parent"."attname" AS "parent" FROM "pg_constraint" AS "k"
INNER JOIN "pg_attribute" AS "child" ON "child"."attrelid" = "k"."conrelid"
INNER JOIN "pg_attribute" AS "parent" ON "parent"."attrelid" = "k"."confrelid"
WHERE ("k"."contype" = 'f'::char) AND ("child"."attnum" = ANY(k.conkey)) AND ("parent"."attnum" = ANY(k.confkey))

-- the first column of each index
SELECT "relname", TRIM(BOTH '"' FROM PG_CATALOG.PG_GET_INDEXDEF("indexrelid", "number", FALSE)) AS "field"
FROM (SELECT "relname", "indexrelid", (INFORMATION_SCHEMA._PG_EXPANDARRAY("indkey"))."n" AS "number"
  FROM "pg_catalog"."pg_index" INNER JOIN "pg_catalog"."pg_class" ON "oid" = "indrelid"
  WHERE PG_CATALOG.PG_GET_EXPR("indpred", "indrelid") IS NULL AND "relnamespace" = 'main'::regnamespace) AS "parts"
WHERE "number" = 1 ORDER BY 1

-- whether a table is readable: no rows
SELECT TRUE AS "_" FROM "system"."gaps" WHERE 1 <> 1 LIMIT 0

-- a sample of values
SELECT SUBSTRING("main"."events"."url", 1, 1234) AS "substring1", "main"."events"."total" AS "total"
FROM "main"."events" ORDER BY "main"."events"."event_id" LIMIT 10000

-- a count by month
SELECT DATE_TRUNC('month', "main"."events"."event_time") AS "event_time", COUNT(*) AS "count" FROM "main"."events"
GROUP BY DATE_TRUNC('month', "main"."events"."event_time") ORDER BY DATE_TRUNC('month', "main"."events"."event_time") ASC

-- a cumulative sum by day
SELECT CAST(CAST("event_time" AS date) AS timestamptz) AS "day",
  SUM(SUM("total")) OVER (ORDER BY CAST(CAST("event_time" AS date) AS timestamptz) ASC ROWS UNBOUNDED PRECEDING) AS "sum"
FROM "main"."events" GROUP BY CAST(CAST("event_time" AS date) AS timestamptz) ORDER BY 1

-- weeks that start on Sunday, and their days
SELECT (DATE_TRUNC('week', ("event_time" + INTERVAL '1 day')) + INTERVAL '-1 day') AS "week",
  COALESCE(NULLIF(((CAST(extract(dow from "event_time") AS integer) + 1) % 7), 0), 7) AS "day", count(distinct "user_id") AS "count"
FROM "main"."events" GROUP BY 1, 2 ORDER BY 1, 2

-- relative and absolute dates
SELECT COUNT(*) AS "count" FROM "main"."events"
WHERE ("event_time" >= DATE_TRUNC('year', (NOW() + INTERVAL '-100 year')))
  AND ("event_time" < timestamp with time zone '2026-02-01 00:00:00.000+01:00')

-- a text that contains a special character
SELECT COUNT(*) AS "count" FROM "main"."events" WHERE (LOWER("main"."events"."url") LIKE '%p\_1%') AND ("paid" = TRUE)

-- ratios, shares and percentiles
SELECT "country", CAST(SUM("total") AS float) / NULLIF(CAST(COUNT(*) AS float), 0.0) AS "ratio",
  SUM(CASE WHEN "paid" THEN 1 ELSE 0.0 END) / COUNT(*) AS "share", STDDEV_POP("score") AS "stddev",
  PERCENTILE_CONT(0.95) within group (order by "main"."events"."total") AS "p95"
FROM "main"."events" GROUP BY "country" ORDER BY "country" DESC

-- a histogram
SELECT FLOOR((("score" - 2.5) / 12.5)) * 12.5 + 2.5 AS "score", COUNT(*) AS "count" FROM "main"."events"
GROUP BY FLOOR((("score" - 2.5) / 12.5)) * 12.5 + 2.5 ORDER BY 1

-- custom columns
SELECT substring("url" FROM '[0-9]+') AS "page", TIMEZONE('Asia/Tokyo', "event_time") AS "local", CONCAT("country", '-', "tenant") AS "key",
  CAST("event_time" AS DATE) - CAST('2025-12-24' AS DATE) AS "days", TO_TIMESTAMP("event_id") AS "unix",
  CAST(extract(month from AGE(DATE_TRUNC('day', "event_time"), timestamptz '2025-10-31')) AS integer) AS "months"
FROM "main"."events" ORDER BY "event_id"

-- a field of a nested column
SELECT ("main"."events"."geo"#>> array['floor']::text[])::decimal AS "geo → floor", COUNT(*) AS "count" FROM "main"."events"
WHERE ("main"."events"."geo"#>> array['city']::text[])::text <> 'c1' GROUP BY "geo → floor" ORDER BY "geo → floor" ASC

-- a join of a saved question
SELECT "source"."tenant", "Types"."id" AS "Types__id", "source"."count"
FROM (SELECT "main"."events"."tenant" AS "tenant", COUNT(*) AS "count" FROM "main"."events" GROUP BY "main"."events"."tenant") AS "source"
LEFT JOIN "main"."types" AS "Types" ON "source"."tenant" = "Types"."id" ORDER BY 2 DESC, 1
