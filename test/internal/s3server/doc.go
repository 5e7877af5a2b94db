// Package s3server runs MinIO or SeaweedFS for the suites that need a real S3 server. It uses the
// program on the PATH, or installs it with micromamba. It is not part of package rig, because all suites would
// then link an S3 client.
package s3server
