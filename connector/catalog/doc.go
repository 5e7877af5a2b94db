// Package catalog is the replicated state machine of the system group (Raft group 1). It stores the
// cluster's metadata: nodes, tables, range partitions, tablets and their replicas, connector
// settings, and the checkpoints of sources. From that state alone, it plans where to place new
// replicas, what to create to match a configuration file, and which leaders to move.
//
// The caller encodes a command (Encode), proposes it through raftlog, and receives a Result. The
// group calls Apply with committed entries. Apply is deterministic and does no I/O: times are part
// of the commands, and nothing iterates over a map. Two replicas that apply the same log have
// byte-identical state, even if one of them was saved and reloaded along the way.
//
// The files apply_*.go have the commands, and the state that they keep. The files plan_*.go decide
// from a view which commands to propose. A small feature that has both is in a file of its name.
//
// For cold ranges, it records each table's directory in cold storage, and a permit for each tablet
// that may have rowsets there (cold.go). For each destination, it records the cluster's claims, the
// lost objects, and the tombstones that prove a dropped tablet's objects to be garbage
// (cold_store.go). Only a tablet's manifest lists its objects.
//
// # Reading
//
// Snapshot returns an immutable view without locking. The view is replaced after each Apply that
// changes anything other than checkpoints. Superseded signals this, unless only direct writes were
// recorded (succession.go). Checkpoints advance every second, so they are read from the Catalog under
// its lock instead, to avoid waking routers. The same holds for the times through which connectors
// are complete (completeness.go).
//
// A view may be stale: after a restart, a node sees the catalog as of its file until the log is
// replayed. It is always safe to start a replica that a view lists, but not to delete one that it
// omits. Whether a replica may be deleted is queried through the log (the command AskFates), and
// never read from a view.
//
// # Commands
//
// Every replica rejects the same commands, with a code and a reason. A rejected command changes
// nothing, except that a permanently rejected range is recorded. Commands with an encoding version
// other than 1 are rejected too. A new data format must be enabled by a command of the old format,
// once every node supports the new one (format.go), so that no older node skips a command that the
// others apply. Everything that Apply calls is part of the format: Place, Validate, and the bounds
// in spec.go.
//
//	offset size  a command
//	0      2     "NC"
//	2      1     version, 1
//	3      1     kind
//	4      8     time of the proposer, microseconds since 1970 UTC
//	12     4     CRC-32C of all other bytes
//	16           body: JSON; of CreateCheckpoints and RaiseCheckpoints
//	             uint32 count, count times (source as offsets.Source.AppendTo, int64 next);
//	             of RaiseMarks the same, and then count times offsets.Mark.AppendTo
//
// Integers are little-endian. A Result consists of a version byte, a code byte and varints; see
// result.go.
//
// # File
//
// A single file, DIR/catalog, holds the complete state. It is also the manifest that a Raft
// snapshot install carries. It is written to DIR/catalog.tmp, synced and renamed, and then the
// directory is synced. Only then does its index become the durable index.
//
//	offset size  the file
//	0      8     "NYALACAT"
//	8      4     version, 1
//	12     4     CRC-32C of everything from 16 on
//	16     8     durable index: the last entry it includes
//	24     8     durable term: that entry's
//	32     8     members index: the newest membership entry it includes
//	40     4     m, length of the members
//	44     4     s, length of the state
//	48     4     c, length of the checkpoints
//	52     4     zero
//	56     m     members: that membership entry's data
//	56+m   s     state: JSON of Snapshot
//	56+m+s c     checkpoints: as offsets.Checkpoints.AppendTo
//
// The checksum does not cover the version. A later version's checksum must cover it, or this code
// may mistake that version for a flipped bit (vfs.NewerVersion).
//
// # Locks and goroutines
//
// Catalog.mu guards the state, and is never held across I/O. Catalog.saving serializes Save and
// Restore; it is a channel because it is held across I/O. The caller runs Run, and waits for it
// after stopping the group. Run writes the file in a second goroutine, which it abandons if the
// disk hangs.
package catalog
