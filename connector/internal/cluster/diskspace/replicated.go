package diskspace

// The check of free space for data whose replicas are not placed yet.

import (
	"fmt"
	"net/http"
	"strings"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
	"nyala/connector/web"
)

// Replicated is the size of the data that a job adds to a cluster.
type Replicated struct {
	Once int64 // bytes of one replica, which is the most that a node can get
	All  int64 // bytes of all replicas
}

// Check returns a *web.Error unless the nodes can take the data in the best placement. A node whose
// space is unknown passes. The note is for a plan.
func (r Replicated) Check(job string, nodes []api.Node) (note string, _ error) {
	var fits int64
	var free []string
	for _, n := range nodes {
		available, known := OfNode(n, n.DiskPercent).Available()
		text := progress.Size(available)
		if !known {
			available, text = r.Once, "unknown"
		}
		fits, free = fits+min(available, r.Once), append(free, n.ID+" "+text)
	}
	note = fmt.Sprintf("%s needs about %s on disk, and up to %s of it on one node (free below node.disk: %s)",
		job, progress.Size(r.All), progress.Size(r.Once), strings.Join(free, ", "))
	if fits < min(r.All, r.Once*int64(len(nodes))) {
		return note, web.Errorf(http.StatusInsufficientStorage, "no_space", "%s: free up space, or add disks or nodes", note)
	}
	return note, nil
}
