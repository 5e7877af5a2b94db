package store

// The named steps at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a step on the way of rows to files, or of files to another replica, at which tests cut
// the power of a node (ManagerOptions.Reached). There is a test for each.
type Point int

// The points, in the order in which rows pass them; then those of a copy.
const (
	FreezeApplied     Point = iota // a MemRowSet is frozen
	ParquetWritten                 // its rows are handed to the file system
	KeysWritten                    // so are its keys
	FilesSynced                    // both are safe under temporary names
	CommitProposing                // the leader is about to propose the Commit
	CommitApplied                  // it is applied, and nothing on disk has changed
	Copying                        // a replica that waited is about to copy the files
	FlushFileCopied                // one of them is here, under a temporary name, and safe
	Copied                         // both are
	CopyFailed                     // they could not be copied in time, and are about to be encoded here
	Renaming                       // the files are about to get their names
	Renamed                        // they have them
	DirectorySynced                // and the names are safe
	ManifestAppending              // the manifest is about to be appended
	ManifestAppended               // it is, and not synced
	ManifestSynced                 // it is safe, and memory has the state before
	Swapped                        // memory has the state of the manifest
	CompactWritten                 // the leader has made one DiskRowSet of several, and its files are safe
	CompactProposing               // it is about to propose the Compact
	LogReleased                    // the log was told that it may be cut
	GarbageFound                   // a file that no manifest names is about to be deleted at a start
	FileFetched                    // a file of another replica is here, under a temporary name
	Prepared                       // all that a manifest of another replica names are
	RestoreRenamed                 // they have their names
	Restored                       // the tablet is what that manifest says
)

var pointNames = failpoint.Names[Point]{
	"store.freeze-applied", "store.parquet-written", "store.keys-written", "store.files-synced", "store.commit-proposing",
	"store.commit-applied", "store.copying", "store.flush-file-copied", "store.copied", "store.copy-failed", "store.renaming",
	"store.renamed", "store.directory-synced", "store.manifest-appending", "store.manifest-appended", "store.manifest-synced",
	"store.swapped", "store.compact-written", "store.compact-proposing", "store.log-released", "store.garbage-found",
	"store.file-fetched", "store.prepared", "store.restore-renamed", "store.restored",
}

// String names the point in the whole program.
func (p Point) String() string { return pointNames[p] }

// Points lists all of them.
func Points() []Point { return pointNames.All() }

func (m *Manager) reached(p Point) { failpoint.Reach(m.options.Reached, p) }
