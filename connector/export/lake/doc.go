// Package lake keeps a copy of a table as an Iceberg table in a folder or a bucket. Export brings it up
// to date, and a Scheduler does so again and again.
//
//	data/N-nyala-ATTEMPT-K.parquet            rows of one tablet, in key order
//	data/N-nyala-ATTEMPT-K-deletes.parquet    all dead positions of one such file
//	metadata/N-nyala-ATTEMPT-*.avro           manifests and manifest list of export N
//	metadata/N-nyala-ATTEMPT-state.json       what the next export goes on from (state.go)
//	metadata/vN.metadata.json                 export N exists as soon as this does
//	metadata/version-hint.text                N, for readers that do not list
//	metadata/nyala-table.txt                  which table of which cluster the place belongs to
//
// The place has all that is known of earlier exports. The cluster keeps nothing.
//
// # What changed
//
// A row keeps the time at which it was written, also beyond the table's history. So new rows are a
// read with since=. The rows that one export wrote of a tablet are a generation. Counts with since= say
// how many rows of each generation still live. Only where some died, their keys are read back to find
// the positions (deaths.go).
//
// An export that only adds rows, but also rewrites or drops files, is two snapshots with a number each
// (steps.go). The files of both are written before the first is committed.
//
// To copy the tablets' own files would be simpler. But each compaction would then be uploaded again.
//
// # Two writers
//
// A node may hang, and go on when another has taken over. No lease is needed for that:
//
//   - Each attempt has random names of its own.
//   - Export N is made from export N-1, and commits by creating vN.metadata.json. One attempt can.
//   - The writer of N removes only files with numbers up to N that none of its snapshots needs. Later
//     exports use files of N, or files with higher numbers.
//   - A very late writer may create vN again after it was removed. A higher version exists then, so it
//     looks for one before it removes anything.
//
// # Goroutines
//
// Scheduler.Run has one for each export of the configuration, and waits for them. No lock is held
// across I/O.
package lake
