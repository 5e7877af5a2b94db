package replicas

// Failpoints for tablets that sleep, move or are deleted. Tests cut the power at each.

import "nyala/internal/failpoint"

// Point is a failpoint.
type Point int

// The failpoints, in the order in which a tablet reaches them.
const (
	LogTruncated   Point = iota // a sleeping tablet's log is truncated; its replica still runs
	ReplicaStopped              // the replica has stopped
	TabletWoken                 // the catalog has woken the tablet for a late row; this node does not know yet
	StartedAsleep               // the group of a sleeping tablet runs here, because its replicas change
	FilesCopied                 // a new replica of a sleeping tablet has its files, but the catalog does not know that
	CopyRecorded                // the catalog knows; the replica does not vote yet
	FilesDeleted                // the replica is no longer assigned here, and only its log remains
	ReplicaDeleted              // nothing of it remains
)

// PointNames lists the names of the failpoints.
var PointNames = failpoint.Names[Point]{
	"connector.log-let-go", "connector.replica-stopped", "connector.tablet-woken", "connector.started-asleep",
	"connector.files-copied", "connector.copy-recorded", "connector.files-deleted", "connector.replica-deleted",
}

// String returns the failpoint's globally unique name.
func (p Point) String() string { return PointNames[p] }
