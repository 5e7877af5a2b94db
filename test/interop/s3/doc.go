// Package s3 tests exports against third-party software. A node writes to MinIO through a proxy
// that injects S3 errors. DuckDB and PyIceberg read the result, and pandas, Polars and pyarrow read
// rows over HTTP. Everything listens on loopback.
//
// The test has the build tag foreign. It requires python3 with venv, and minio or micromamba on the
// PATH. The test of backups also runs Apache Kafka, which requires a JDK and mvn.
package s3
