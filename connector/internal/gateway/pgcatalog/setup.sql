-- The parts of the catalog that never change. The only role has the OID 10.
INSERT INTO memory.pg.pg_namespace (oid, nspname, nspowner)
VALUES (11, 'pg_catalog', 10), (2200, 'main', 10), (2201, 'system', 10), (2202, 'information_schema', 10);

INSERT INTO memory.pg.pg_database BY NAME
SELECT 5 AS oid, 'nyala' AS datname, 10 AS datdba, 6 AS encoding, 'c' AS datlocprovider, true AS datallowconn, -1 AS datconnlimit,
  1663 AS dattablespace, 'C' AS datcollate, 'C' AS datctype;

INSERT INTO memory.pg.pg_tablespace (oid, spcname, spcowner) VALUES (1663, 'pg_default', 10);

INSERT INTO memory.pg.pg_am (oid, amname, amtype) VALUES (2, 'heap', 't'), (403, 'btree', 'i');

INSERT INTO memory.pg_private.pg_roles BY NAME
SELECT 10 AS oid, true AS rolcanlogin, true AS rolinherit, -1 AS rolconnlimit, false AS rolsuper, false AS rolcreaterole,
  false AS rolcreatedb, false AS rolreplication, false AS rolbypassrls;

INSERT INTO memory.pg_private.pg_user BY NAME
SELECT 10 AS usesysid, false AS usecreatedb, false AS usesuper, false AS userepl, false AS usebypassrls;

INSERT INTO memory.pg_private.schemata BY NAME SELECT 'nyala' AS catalog_name, nspname AS schema_name FROM memory.pg.pg_namespace;

INSERT INTO memory.pg_information.character_sets BY NAME
SELECT 'UTF8' AS character_set_name, 'UCS' AS character_repertoire, 'UTF8' AS form_of_use, 'nyala' AS default_collate_catalog;

SET VARIABLE pg_function_names = (SELECT map(list(oid), list(proname)) FROM memory.pg.pg_proc);
SET VARIABLE pg_function_oids = (SELECT map(list(proname), list(oid)) FROM memory.pg.pg_proc);
SET VARIABLE pg_schema_names = (SELECT map(list(oid), list(nspname)) FROM memory.pg.pg_namespace);
SET VARIABLE pg_schema_oids = (SELECT map(list(nspname), list(oid)) FROM memory.pg.pg_namespace);
SET VARIABLE pg_keywords = (SELECT list(keyword_name) FROM duckdb_keywords() WHERE keyword_category <> 'unreserved');
SET VARIABLE pg_type_oids = (
  SELECT map(list(spelling), list(oid))
  FROM (
    SELECT DISTINCT oid, unnest([typname, regexp_replace(typname, '^_(.*)', '\1[]'), getvariable('pg_type_names')[oid]]) AS spelling
    FROM memory.pg.pg_type
  )
);

-- Session and load.sql set these. DuckDB needs their types to create the functions.
SET VARIABLE pg_settings = MAP {'': ''};
SET VARIABLE pg_relation_oids = MAP {'': 0};
SET VARIABLE pg_relation_names = MAP {0: {'nspname': '', 'relname': '', 'quoted': ''}};
SET VARIABLE pg_key_columns = MAP {0: ['']};
SET VARIABLE pg_index_definitions = MAP {0: ''};
