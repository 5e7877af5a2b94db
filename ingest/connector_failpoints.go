package ingest

// Failpoints on a record's path, at which tests simulate a power failure.

import "nyala/internal/failpoint"

// Point is a failpoint between Kafka and an acknowledged record, at which a test simulates a node's
// power failure: see Options.Reached. Each has its own test.
type Point int

// The failpoints, in the order in which a record passes them.
const (
	CheckpointCreated Point = iota // the system group has stored a source's start
	OwnerBegan                     // an owner exists and has sent nothing
	Fetched                        // records arrived from Kafka
	Decoded                        // they are decoded into columns
	Routed                         // each row has its tablet
	LetterSending                  // a dead letter is about to be queued
	GapSending                     // lost offsets are about to be queued
	EntryBuilt                     // an entry is built
	Proposing                      // the entry is about to be proposed
	Answered                       // the entry is applied, but not yet tracked
	LetterWritten                  // dead letters are applied, but not yet tracked
	GapWritten                     // a gap is applied, but not yet tracked
	Tracked                        // a watermark may have moved
	CheckpointRaising              // checkpoints are about to be raised
	CheckpointRaised               // checkpoints are raised, but not committed to Kafka
	Committed                      // they are committed to Kafka
	Revoking                       // partitions are being revoked
	Drained                        // their in-flight rows are decided
)

var pointNames = failpoint.Names[Point]{
	"ingest.checkpoint-created", "ingest.owner-began", "ingest.fetched", "ingest.decoded", "ingest.routed", "ingest.letter-sending",
	"ingest.gap-sending", "ingest.entry-built", "ingest.proposing", "ingest.answered", "ingest.letter-written", "ingest.gap-written",
	"ingest.tracked", "ingest.checkpoint-raising", "ingest.checkpoint-raised", "ingest.committed", "ingest.revoking", "ingest.drained",
}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points lists all failpoints.
func Points() []Point { return pointNames.All() }

func (o *Options) reached(p Point) { failpoint.Reach(o.Reached, p) }

func (o *SenderOptions) reached(p Point) { failpoint.Reach(o.Reached, p) }
