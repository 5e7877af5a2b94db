// Package load sends files to a table, as a client of POST /api/v1/tables/{table}/rows.
//
// A file is a source whose name is a hash of its bytes and of the options. It goes in parts of a few
// MiB, first all as a dry run, so that a bad row stops it before anything is written. The sequence
// number of a part says how far the file has come. So the cluster knows where a load goes on, and
// nothing is kept beside the file.
//
// The package has no goroutines.
package load
