// Package lake tests exports with software of others. A node writes to MinIO through a proxy that
// makes S3's errors. DuckDB and PyIceberg read the result, and pandas, Polars and pyarrow read rows
// over HTTP. Everything listens on loopback.
//
// The test has the build tag foreign. It needs python3 with venv, and minio or micromamba on the PATH.
package lake
