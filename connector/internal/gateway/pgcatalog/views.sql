-- The relations that depend on the session or on the time. They are views, so that no table keeps anything of a connection, and a
-- statement of another connection need not load the tables again. Each has a table of the same name and columns in pg_private.
CREATE VIEW memory.pg.pg_settings AS
FROM memory.pg_private.pg_settings
UNION ALL BY NAME
SELECT coalesce(MAP {'datestyle': 'DateStyle', 'intervalstyle': 'IntervalStyle', 'timezone': 'TimeZone'}[key], key) AS name,
  value AS setting, value AS reset_val, 'string' AS vartype, 'user' AS context
FROM (SELECT unnest(map_entries(getvariable('pg_settings')), max_depth := 2));
CREATE MACRO memory.pg.pg_show_all_settings() AS TABLE FROM memory.pg.pg_settings;

CREATE VIEW memory.pg.pg_roles AS SELECT * REPLACE (memory.pg.current_user() AS rolname) FROM memory.pg_private.pg_roles;
CREATE VIEW memory.pg.pg_user AS SELECT * REPLACE (memory.pg.current_user() AS usename) FROM memory.pg_private.pg_user;
CREATE VIEW memory.pg.pg_tables AS SELECT * REPLACE (memory.pg.current_user() AS tableowner) FROM memory.pg_private.pg_tables;

CREATE VIEW memory.pg.pg_class AS
SELECT * REPLACE (if(relkind = 'r', [printf('%1$s=r/%1$s', memory.pg.quote_ident(memory.pg.current_user()))], NULL) AS relacl)
FROM memory.pg_private.pg_class;

CREATE VIEW memory.pg_information.schemata AS
SELECT * REPLACE (memory.pg.current_user() AS schema_owner) FROM memory.pg_private.schemata;

-- DuckDB does not know the abbreviations. It has some old names from Java, which a session cannot use.
CREATE VIEW memory.pg.pg_timezone_names AS
SELECT name, NULL::TEXT AS abbrev, utc_offset, is_dst
FROM system.main.pg_timezone_names()
WHERE name IN ('GMT', 'UTC') OR (contains(name, '/') AND name NOT IN ('Canada/East-Saskatchewan', 'US/Pacific-New')
  AND NOT starts_with(name, 'SystemV/'));
