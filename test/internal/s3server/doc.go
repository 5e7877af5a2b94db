// Package s3server runs MinIO for the suites that need a real S3 server. It uses the minio on the
// PATH, or installs one with micromamba. It is not part of package rig, because all suites would
// then link an S3 client.
package s3server
