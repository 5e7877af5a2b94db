// Package catalogs tests scheduled exports with Apache Iceberg's own REST catalog, on SQLite and in front
// of a Hive Metastore. PyIceberg reads the rows through the catalog. The tests have the build tag external,
// and make suite NAME=catalogs runs them. They need a JDK, mvn, and python3 with venv.
package catalogs
