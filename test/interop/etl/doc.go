// Package etl tests exports with format: parquet as a team uses them that has switched off its ETL:
// Apache Kafka feeds three nodes, which write folders into HDFS and MinIO, and Spark 3.3, Hive 2.3's
// reader and DuckDB read them. Run it with make suite NAME=etl.
//
// The suite needs micromamba, a JDK, mvn, and python3 with venv.
package etl
