// Package postgres tests the SQL gateway with real DuckDB, real clients of PostgreSQL, and a real PostgreSQL to compare
// with. Run it with make suite NAME=sql.
// The tests of guards aim only at files and servers that they have created.
//
// The suite needs Linux, postgresql, odbc-postgresql, unixodbc, gcc, cargo, npm, a JDK, mvn, and
// python3 with venv. The suite superset also needs chromium.
package postgres
