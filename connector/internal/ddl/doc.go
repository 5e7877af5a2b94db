// Package ddl writes the SQL statements that declare the folders of an export with format: parquet as
// a table of Hive, Spark, Impala or Athena.
//
// The statements have no comments, because old command line clients misread quotes and semicolons in
// them. The package has no goroutines and no locks.
package ddl
