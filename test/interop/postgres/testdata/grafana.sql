-- Statements like those of Grafana's PostgreSQL data source. A blank line ends each.

-- the server's version
SELECT current_setting('server_version_num')::int / 100 BETWEEN 1500 AND 1599 AS supported

-- whether TimescaleDB is installed: no rows
SELECT e.extversion FROM pg_extension e WHERE e.extname = 'timescaledb'

-- the schemas
SELECT schema_name AS "name" FROM information_schema.schemata WHERE schema_name NOT LIKE 'pg\_%' ORDER BY 1

-- the tables, qualified unless they are on the search path
SELECT CASE WHEN quote_ident(table_schema) IN (
    SELECT CASE WHEN trim(path[n]) = '"$user"' THEN user ELSE trim(path[n]) END
    FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1),
      array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS n,
      string_to_array(current_setting('search_path'), ',') path)
  THEN '' ELSE quote_ident(table_schema) || '.' END || quote_ident(table_name) AS "table"
FROM information_schema.tables
WHERE quote_ident(table_schema) NOT IN ('pg_catalog', 'information_schema')
ORDER BY CASE WHEN quote_ident(table_schema) IN (
  SELECT trim(path[n]) FROM generate_series(1, 1) AS n, string_to_array(current_setting('search_path'), ',') path) THEN 0 ELSE 1 END, 1

-- the columns of a table whose name may be qualified
SELECT quote_ident(column_name) AS "column", data_type AS "type"
FROM information_schema.columns
WHERE CASE WHEN array_length(parse_ident('main.events'), 1) > 1
  THEN quote_ident(table_name) = (parse_ident('main.events'))[2] AND quote_ident(table_schema) = (parse_ident('main.events'))[1]
  ELSE quote_ident(table_name) = 'main.events' END
ORDER BY ordinal_position

-- timeGroupAlias and timeFilter
SELECT floor(extract(epoch from event_time)/300)*300 AS "time", country AS metric, count(*), avg(score), sum(total)
FROM events WHERE event_time BETWEEN '2026-01-03T04:05:06.789Z' AND '2026-03-01T00:00:00Z' GROUP BY 1, 2 ORDER BY 1, 2

-- timeGroup below a second, timeFrom and timeTo
SELECT floor(extract(epoch from event_time)/0.5)*0.5 AS "time", max(score)
FROM events WHERE event_time >= '2026-01-01T00:00:00Z' AND event_time < '2026-01-09T00:00:00Z' GROUP BY 1 ORDER BY 1

-- timeEpoch
SELECT extract(epoch from event_time) as "time", score FROM events ORDER BY 1 LIMIT 50

-- unixEpochGroup and unixEpochFilter
SELECT floor((event_id)/60)*60 AS "time", count(DISTINCT user_id) FROM events WHERE event_id >= 7 AND event_id <= 250 GROUP BY 1 ORDER BY 1

-- a variable's values
SELECT DISTINCT country AS __text, lower(country) AS __value FROM events ORDER BY 1

-- variables as a list and as a regular expression
SELECT event_time AS "time", url AS text FROM events WHERE tenant IN ('1','2') AND country ~ '(DE|N)' ORDER BY 1 DESC LIMIT 20
