package store

// The failpoints at which tests simulate a power loss.

import (
	"nyala/internal/failpoint"
	"nyala/store/internal/manifest"
)

// Point is a failpoint in a flush, compaction or copy, at which tests simulate a power loss
// (ManagerOptions.Reached). Each has a test.
type Point int

// The failpoints, in the order in which rows reach them, followed by those of a replica copy.
const (
	FreezeApplied     Point = iota // a MemRowSet is frozen
	ParquetWritten                 // its Parquet file is written, but not synced
	KeysWritten                    // its key file is written, but not synced
	FilesSynced                    // both files are synced under temporary names
	CommitProposing                // the leader is about to propose the Commit
	CommitApplied                  // the Commit is applied, but nothing on disk has changed
	Copying                        // a follower is about to copy the files
	FlushFileCopied                // one file is copied and synced under a temporary name
	Copied                         // both files are copied
	CopyFailed                     // the copy timed out, and the files are about to be encoded locally
	Renaming                       // the files are about to be renamed
	Renamed                        // the files are renamed
	DirectorySynced                // the new names are durable
	ManifestAppending              // the manifest is about to be appended
	ManifestAppended               // the manifest is appended, but not synced
	ManifestSynced                 // the manifest is synced, but memory has the old state
	Swapped                        // memory matches the manifest
	CompactWritten                 // the leader has written and synced the output of a compaction
	CompactProposing               // the leader is about to propose the Compact
	LogReleased                    // the log may be truncated
	GarbageFound                   // an unlisted file is about to be deleted at startup
	FileFetched                    // another replica's file is copied under a temporary name
	Prepared                       // all files of another replica's manifest are copied
	RestoreRenamed                 // the copied files are renamed
	Restored                       // the tablet matches the copied manifest
)

var pointNames = failpoint.Names[Point]{
	"store.freeze-applied", "store.parquet-written", "store.keys-written", "store.files-synced", "store.commit-proposing",
	"store.commit-applied", "store.copying", "store.flush-file-copied", "store.copied", "store.copy-failed", "store.renaming",
	"store.renamed", "store.directory-synced", "store.manifest-appending", "store.manifest-appended", "store.manifest-synced",
	"store.swapped", "store.compact-written", "store.compact-proposing", "store.log-released", "store.garbage-found",
	"store.file-fetched", "store.prepared", "store.restore-renamed", "store.restored",
}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points returns all failpoints.
func Points() []Point { return pointNames.All() }

func (m *Manager) reached(p Point) { failpoint.Reach(m.options.Reached, p) }

// manifestReached lets the writer of a manifest reach its failpoints.
func (m *Manager) manifestReached(step manifest.Step) {
	points := [...]Point{manifest.Appending: ManifestAppending, manifest.Appended: ManifestAppended, manifest.Synced: ManifestSynced}
	m.reached(points[step])
}
