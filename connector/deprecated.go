package connector

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

import "nyala/connector/control"

// Point is a failpoint in a change of settings or columns.
//
// Deprecated: use [control.Point].
type Point int

// The failpoints in a change of settings or columns.
//
// Deprecated: use the constants of [control.Point].
const (
	ChangeBegun     = Point(control.VersionBegun)
	ColumnsAppended = Point(control.ColumnsAdded)
	TabletsFenced   = Point(control.TabletsPrepared)
	ChangeSettled   = Point(control.VersionInForce)
)

// String returns the name of the failpoint.
func (p Point) String() string { return control.Point(p).String() }

// Points lists the failpoints in a change of settings or columns.
//
// Deprecated: use [control.Points], which also lists those of sleep and retention.
func Points() []Point { return []Point{ChangeBegun, ColumnsAppended, TabletsFenced, ChangeSettled} }
