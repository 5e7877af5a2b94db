-- Reads the table kinds through postgres_fdw, from the server at the variables host and port. It leaves nothing behind.
BEGIN;
CREATE EXTENSION postgres_fdw SCHEMA public;
CREATE SERVER twin FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host :'host', port :'port', dbname 'nyala', fetch_size '3');
CREATE USER MAPPING FOR CURRENT_USER SERVER twin OPTIONS (user 'ana');
SET LOCAL search_path = public;
IMPORT FOREIGN SCHEMA main FROM SERVER twin INTO public;

SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute WHERE attrelid = 'kinds'::regclass AND attnum > 0 ORDER BY attnum;
SELECT * FROM kinds ORDER BY id;

-- The result of a subquery reaches the other server as a parameter.
SELECT format('SELECT %L || array(SELECT id FROM kinds WHERE %I %s (SELECT %2$I FROM kinds WHERE id = 2) ORDER BY id)::text',
  name || ' ' || operator || ' ', name, operator)
FROM string_to_table('flag i8 i16 i32 i64 f32 f64 price words bytes day instant key props', ' ') name, unnest('{=,>}'::text[]) operator
\gexec

-- Constants, joins and aggregates run there too.
SELECT id FROM kinds WHERE day IN ('2026-07-04', '1969-12-31') AND price <> 0.045 AND bytes > '\x00' AND words LIKE '%a%';
SELECT a.id, b.id FROM kinds a JOIN kinds b ON a.i8 < b.i16 ORDER BY 1, 2;
EXPLAIN (VERBOSE, COSTS OFF) SELECT region, count(*), sum(price), sum(i32) / 2 FROM kinds GROUP BY region;
SELECT region, count(*), sum(price), sum(i32) / 2 FROM kinds GROUP BY region ORDER BY region;

-- The inner side of this join is scanned again for each outer row.
SET LOCAL enable_material = off;
SELECT n, (SELECT count(*) FROM kinds WHERE id + length(n::text) > random() * 0 + n) FROM generate_series(1, 3) n;
ROLLBACK;
