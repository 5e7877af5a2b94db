package catalog

// The named steps at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a step of the catalog's way to its file at which a test cuts the power of a node: see
// Options.Reached. Each is crossed by a test of its name.
type Point int

// The points.
const (
	Saving Point = iota // the file is about to be replaced
	Saved               // it is, and memory has the durable state before
)

var pointNames = failpoint.Names[Point]{"catalog.saving", "catalog.saved"}

// String names the point in the whole program.
func (p Point) String() string { return pointNames[p] }

// Points lists all of them.
func Points() []Point { return pointNames.All() }

func (o *Options) reached(p Point) { failpoint.Reach(o.Reached, p) }
