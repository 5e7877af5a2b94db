package wal

// The failpoints at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a failpoint in a write or in a segment's lifecycle, at which a test cuts the power; see
// Options.Reached. Each has a test of the same name.
type Point int

// The failpoints.
const (
	Written         Point = iota // a drain is written, but not synced
	Synced                       // it is durable, but not acknowledged
	SegmentBegun                 // a new segment is about to be written to
	SegmentFilling               // a file is about to be preallocated for a future segment
	SegmentRecycled              // the file is preallocated, and ready for use
	SegmentRemoving              // a surplus file is about to be removed
)

var pointNames = failpoint.Names[Point]{
	"wal.written", "wal.synced", "wal.segment-begun", "wal.segment-filling", "wal.segment-recycled", "wal.segment-removing",
}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points lists all failpoints.
func Points() []Point { return pointNames.All() }

func (o *Options) reached(p Point) { failpoint.Reach(o.Reached, p) }
