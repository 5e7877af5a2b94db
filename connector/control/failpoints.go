package control

// The failpoints at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a failpoint in the activation of new settings or columns, or in a tablet's sleep, wake
// or drop. A test cuts the leader's power at each of them.
type Point int

// The failpoints.
const (
	VersionBegun    Point = iota // the catalog has a pending version, but no tablet knows of it
	ColumnsAdded                 // a tablet has the new columns, but still accepts rows of older versions
	TabletsPrepared              // all tablets are ready for the version, but the catalog has not activated it
	VersionInForce               // the catalog has activated it
	TabletClosed                 // a tablet accepts no more rows, but the catalog does not know that
	TabletRested                 // enough replicas have flushed all rows, but the catalog does not know that
	TabletAsleep                 // the catalog lists it as asleep
	TabletOpening                // a tablet was woken, but does not accept rows yet
	TabletOpened                 // it accepts rows, and has the current columns
	RangesDropping               // the catalog is about to drop old ranges, or to forget dropped ones
	RangesDropped                // the catalog has done so
)

var pointNames = failpoint.Names[Point]{
	"control.version-begun", "control.columns-added", "control.tablets-prepared", "control.version-in-force", "control.tablet-closed",
	"control.tablet-rested", "control.tablet-asleep", "control.tablet-opening", "control.tablet-opened", "control.ranges-dropping",
	"control.ranges-dropped",
}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points lists all of them.
func Points() []Point { return pointNames.All() }

func (l *Leader) reached(p Point) { failpoint.Reach(l.Reached, p) }

func (s *Sleepers) reached(p Point) { failpoint.Reach(s.Reached, p) }
