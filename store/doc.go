// Package store is the tablet engine. It keeps a tablet's rows durable, versioned and scannable. It
// owns all files of a node but the write-ahead log, the memory budget, and the work that turns
// memory into files.
//
// A Manager owns the tablets of a node. A Tablet is one replica's rows: a state machine over a log
// that package raftlog keeps. Apply carries out entries in memory, deterministically. Durable says
// how far the files have followed, so that the log can be cut. A restart reads the manifest and
// applies the log above it again. Manifest, Prepare and Restore copy a tablet to a replica that the
// log no longer reaches.
//
// # From memory to files
//
// A flush turns a MemRowSet into a DiskRowSet. Two log commands frame it:
//
//  1. Freeze, at index F, ends the MemRowSet at the same entry on every replica.
//  2. The leader sorts the rows and writes the files (flush.go). Every replica would write the same
//     bytes.
//  3. Commit names these files by their hashes. A replica that has them gives them their names; one
//     that has not copies them first, and encodes them itself if it cannot (encode_or_copy.go,
//     commit.go).
//  4. The durable index becomes F, and the log up to F can be cut.
//
// Meanwhile rows go on dying in the frozen MemRowSet. The step that swaps the DiskRowSet in takes
// these deaths along. Flushes are committed in the order of their Freezes, and carried out in the
// order of the log.
//
// A tablet that nobody writes has nothing to flush, but the log still has the last Commit. So each
// replica writes its manifest once more, by itself, as of the last entry (idle.go). Then the log of
// the tablet is empty.
//
// A compaction is the same with rows from files: several DiskRowSets become one (compact.go). One log
// command, Compact, names the files.
//
// # What must hold
//
// The tests break each of these rules on purpose (tools/mistakes). test/models shows what happens
// without the rules for compactions, and for tablets that sleep.
//
//   - A manifest is the tablet as of its durable index: ledger, timestamp, membership, and the
//     deaths of all rowsets up to it. The log brings later deaths again. In the manifest they would
//     hide rows from the entries that are applied again.
//   - The content of a file follows from the log up to the Freeze, not from the time at which it is
//     written.
//   - A replica that differs from the leader says so. A Commit has checksums of the entries, the
//     deaths and the manifest that its files are made from, and each replica encodes one flush in
//     16 itself.
//   - A lookup asks the MemRowSet, the frozen MemRowSets and the DiskRowSets, as of the entry's own
//     timestamp.
//   - Files are synced before the manifest that names them, the manifest before the swap, and the
//     swap comes before the log is cut.
//
// # An entry
//
// A Write is applied whole or refused whole. Its timestamp is its stamp, or one more than that of
// the last entry if that is later. It is refused if one of its segments would leave a hole (Hole),
// if it does not fit the table (Malformed), or if it was decided under an old settings version
// (Stale). Rows that the ledger has seen are dropped and counted. Rows are carried out one after
// the other: of several upserts of a key the last one counts, of several inserts the first. Dead
// letters have no place in the ledger. An entry whose checksum is wrong was damaged on this node:
// the tablet stops and reports it (Failed).
//
// A row may keep some values of the row that it replaces (partial.go). A Write without rows may
// delete all rows (truncate.go).
//
// # Files
//
// A tablet's directory is named after its id, in decimal. It holds
//
//	manifest                       manifests and what changed since, the last one counts (manifest_file.go)
//	0000000000000123.parquet       DiskRowSet of the Freeze at index 123 (package rowset)
//	0000000000000123.keys
//	0000000000000123.flush.*       written by a flush that is not committed yet
//	compacted.*                    written by a compaction that is not committed yet
//	*.fetch.*, *.fetch             from another replica, not in use yet
//
// A file that the manifest does not name is garbage; opening the tablet deletes it. The byte tables
// of the manifest and of the commands are with their types (manifest.go, command.go).
//
// # Goroutines and locks
//
// The Manager has three goroutines, each tablet has one (maintain.go). Close and CloseTablet wait for
// them. The order of locks is: Manager.mu or Tablet.disk, Tablet.turn, Tablet.mu, then Budget.mu,
// replacedRowSets.mu, leavingFiles.mu or memoryPool.mu. disk and turn are channels. disk is held across I/O; turn only
// while evicted keys are read. The tablet's goroutine takes a worker or a place in Manager.copies before any lock, and
// never both.
package store
