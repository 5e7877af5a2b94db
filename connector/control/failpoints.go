package control

// The named steps at which tests cut the power.

import "nyala/internal/failpoint"

// Point is a step on the way of new settings or columns into force, or of a tablet that goes to sleep,
// wakes or goes. A test cuts the power of the node that leads at each of them.
type Point int

// The points.
const (
	VersionBegun    Point = iota // the catalog says that a version is coming, and no tablet knows of it
	ColumnsAdded                 // a tablet has the new columns, and still takes rows of older versions
	TabletsPrepared              // all tablets are ready for the version, and the catalog does not know it
	VersionInForce               // the catalog knows it
	TabletClosed                 // a tablet takes no rows any more, and the catalog does not know it
	TabletRested                 // all its replicas have all rows in files, and the catalog does not know it
	TabletAsleep                 // the catalog says that it sleeps
	TabletOpening                // a tablet was woken, and does not take rows yet
	TabletOpened                 // it does, and has the columns of now
	RangesDropping               // the catalog is about to drop old ranges, or to forget dropped ones
	RangesDropped                // it has
)

var pointNames = failpoint.Names[Point]{
	"control.version-begun", "control.columns-added", "control.tablets-prepared", "control.version-in-force", "control.tablet-closed",
	"control.tablet-rested", "control.tablet-asleep", "control.tablet-opening", "control.tablet-opened", "control.ranges-dropping",
	"control.ranges-dropped",
}

// String names the point in the whole program.
func (p Point) String() string { return pointNames[p] }

// Points lists all of them.
func Points() []Point { return pointNames.All() }

func (l *Leader) reached(p Point) { failpoint.Reach(l.Reached, p) }

func (s *Sleepers) reached(p Point) { failpoint.Reach(s.Reached, p) }
