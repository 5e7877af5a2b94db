// Package s3 tests exports against third-party software. A node writes to MinIO through a proxy
// that injects S3 errors. DuckDB and PyIceberg read the result, and pandas, Polars and pyarrow read
// rows over HTTP. Everything listens on loopback.
//
// The files cold_* test cold ranges with the same server and with SeaweedFS, also in versioned
// buckets, behind a proxy that counts, delays or fails the requests.
// Run them with make suite NAME=cold, and their benchmark with make bench NAME=cold. One of them
// needs unshare, to give a node a small file system.
//
// The tests have the build tag external. They require python3 with venv, and minio or micromamba on
// the PATH. The test of backups also runs Apache Kafka, which requires a JDK and mvn.
package s3
