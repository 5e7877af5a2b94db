// Package manifest defines the manifest, which is the complete state of a tablet at one log index,
// and keeps it in a file.
//
// A Manifest is plain data. It has the tablet's ledger, schema and times, and a Listing for each
// DiskRowSet. It identifies files by size and hash (File), and never reads them. Only the files that
// a durable manifest lists exist; any other file in the tablet's directory is garbage.
//
// A Writer makes each new manifest durable. It hides whether that takes an appended delta or a new
// file, and what a crash may leave at the file's end.
//
// # Formats
//
//	manifest.go   a full manifest, as it is also sent to other replicas
//	listing.go    a DiskRowSet in it
//	records.go    its files and its runs of deletions
//	deletes.go    the times of deletes and purges
//	delta.go      the changes from one manifest to the next
//	file.go       the records of the manifest file
//	names.go      the ids of rowsets, and the names of their files
//
// The log commands of package store describe rowsets as a manifest does, so they use the same
// encodings and the same Decoder (encoding.go).
//
// # Goroutines and locks
//
// The package has none. A Writer is not safe for concurrent use: its tablet holds the lock of its
// directory for each call.
package manifest
