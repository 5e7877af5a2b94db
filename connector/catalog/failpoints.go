package catalog

// The failpoints at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a failpoint in saving the catalog, at which a test cuts the power of a node; see
// Options.Reached. Each has a test of the same name.
type Point int

// The failpoints.
const (
	Saving Point = iota // the file is about to be replaced
	Saved               // the file is replaced, but memory still has the previous durable state
)

var pointNames = failpoint.Names[Point]{"catalog.saving", "catalog.saved"}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points lists all of them.
func Points() []Point { return pointNames.All() }

func (o *Options) reached(p Point) { failpoint.Reach(o.Reached, p) }
