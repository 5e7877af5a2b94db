package replicas

// The named steps of a node around tablets that sleep or go, for tests that cut its power at each.

import "nyala/internal/failpoint"

// Point is such a step.
type Point int

// In the order in which a tablet reaches them.
const (
	LogLetGo       Point = iota // a tablet sleeps, and the log has nothing of it any more; its replica runs
	ReplicaStopped              // the replica does not run
	TabletWoken                 // the catalog has woken the tablet for a late row, and this node does not know it
	FilesDeleted                // the catalog places no replica here any more, and only its log is left
	ReplicaDeleted              // nothing of it is left
)

// PointNames lists the names of the failpoints.
var PointNames = failpoint.Names[Point]{
	"connector.log-let-go", "connector.replica-stopped", "connector.tablet-woken", "connector.files-deleted",
	"connector.replica-deleted",
}

// String names the point in the whole program.
func (p Point) String() string { return PointNames[p] }
