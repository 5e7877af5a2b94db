package connector

// The named steps of a node around tablets that sleep or go, for tests that cut its power at each.

import "nyala/internal/failpoint"

// point is such a step.
type point int

// In the order in which a tablet reaches them.
const (
	logLetGo       point = iota // a tablet sleeps, and the log has nothing of it any more; its replica runs
	replicaStopped              // the replica does not run
	tabletWoken                 // the catalog has woken the tablet for a late row, and this node does not know it
	filesDeleted                // the catalog places no replica here any more, and only its log is left
	replicaDeleted              // nothing of it is left
)

var pointNames = failpoint.Names[point]{
	"connector.log-let-go", "connector.replica-stopped", "connector.tablet-woken", "connector.files-deleted",
	"connector.replica-deleted",
}

// String names the point in the whole program.
func (p point) String() string { return pointNames[p] }

func (n *Node) reached(p point) { failpoint.Reach(n.options.reached, p.String()) }
