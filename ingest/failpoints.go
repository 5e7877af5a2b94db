package ingest

// The steps of a record at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a step between Kafka and an acknowledged record, at which a test cuts the power of a
// node: see Options.Reached. A test of its own crosses each.
type Point int

// The points, in the order in which a record passes them.
const (
	CheckpointCreated Point = iota // the system group has the start of a source
	OwnerBegan                     // an owner is there and has sent nothing
	Fetched                        // records came from Kafka
	Decoded                        // they are columns
	Routed                         // each row has its tablet
	LetterSending                  // a dead letter is about to be queued
	GapSending                     // lost offsets are about to be queued
	EntryBuilt                     // rows are an entry
	Proposing                      // the entry is about to be proposed
	Answered                       // the entry was applied, and nobody has counted it
	LetterWritten                  // dead letters were applied, and nobody has counted them
	GapWritten                     // a gap was applied, and nobody has counted it
	Tracked                        // a watermark may have moved
	CheckpointRaising              // checkpoints are about to be raised
	CheckpointRaised               // checkpoints are raised, and Kafka does not know
	Committed                      // Kafka knows
	Revoking                       // partitions are taken away
	Drained                        // what was sent of them is decided
)

var pointNames = failpoint.Names[Point]{
	"ingest.checkpoint-created", "ingest.owner-began", "ingest.fetched", "ingest.decoded", "ingest.routed", "ingest.letter-sending",
	"ingest.gap-sending", "ingest.entry-built", "ingest.proposing", "ingest.answered", "ingest.letter-written", "ingest.gap-written",
	"ingest.tracked", "ingest.checkpoint-raising", "ingest.checkpoint-raised", "ingest.committed", "ingest.revoking", "ingest.drained",
}

// String is the point's name in the whole program.
func (p Point) String() string { return pointNames[p] }

// Points lists all points.
func Points() []Point { return pointNames.All() }

func (o *Options) reached(p Point) { failpoint.Reach(o.Reached, p) }

func (o *SenderOptions) reached(p Point) { failpoint.Reach(o.Reached, p) }
