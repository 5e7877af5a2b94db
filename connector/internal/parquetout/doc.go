// Package parquetout writes the Parquet files that leave the cluster, and reads them back.
//
// The files are for the oldest readers that are still in use, such as Spark 3.3, Hive 2.3 and Impala.
// They have version 1 pages in the encodings PLAIN and PLAIN_DICTIONARY, and each logical type comes
// with its legacy converted type. Tablets have other encodings, and so do the live tables that serve
// the tablets' files. Package rowset encodes the pages of both. This package chooses the types:
//
//	column      by default                                  with an option
//	json        STRING, because Polars rejects JSON         JSONType: JSON
//	uuid        UUID, which Spark and Impala reject         TextUUID: STRING
//	timestamp   INT64 microseconds, which Hive 2 rejects    Int96: INT96
//	decimal     FIXED_LEN_BYTE_ARRAY of the fewest bytes    see Decimals
//
// The same holds for the fields of nested columns. Field ids are the ids of the columns.
//
// The package has no goroutines. A Writer is not safe for concurrent use.
package parquetout
