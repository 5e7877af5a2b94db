-- A column of each type, with values that every driver can represent. The key's order is not that of the columns.
CREATE TABLE kinds(id int8, region text, flag bool, i8 int4, i16 int4, i32 int4, i64 int8, f32 float4, f64 float8, price numeric(12,2),
  words text, bytes bytea, day date, instant timestamptz, key uuid, props text, scores json, labels json, geo json, PRIMARY KEY (region, id));

INSERT INTO kinds VALUES
  (1, 'north', true, -128, -32768, -2147483648, -9007199254740993, 0.1, 0.30000000000000004, -649.37, 'o''hara "\" ü 🦌', '\x00ff5c27',
    '1969-12-31', '1969-12-31 23:59:59.999Z', '00000000-0000-0000-0000-000000000000', '{"plan": "pro"}', '[1,null]', '{"a":"1"}', '{"zip":1}'),
  (2, 'north', false, 0, 1, 2, 3, 1.5, -2.25, 0.05, E'two\tlines\n', '\x41',
    '2026-07-04', '2026-07-03 22:00:00Z', '80000000-0000-4000-8000-000000000001', '{"plan": "free"}', '[]', '{}', '{"zip":2}'),
  (3, 'south', true, 127, 32767, 2147483647, 9007199254740993, 16777216, 1e100, 9999999999.99, '', '\xff',
    '2026-07-03', '2026-10-25 01:30:00.123456Z', 'ffffffff-ffff-ffff-ffff-ffffffffffff', '[]', '[3]', '{"a":null}', '{"zip":null}');

INSERT INTO kinds (id, region) VALUES (4, 'south')
