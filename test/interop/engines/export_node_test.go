//go:build external

package engines

// One node that writes scheduled exports to a directory, and what those exports contain.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/iceberg"
	"nyala/test/internal/rig"
)

// exportNode is a cluster of one node without Kafka. Its rows come from direct writes, so each export
// has exactly the rows that were written before it.
type exportNode struct {
	*cluster
	destination string
}

// startExportNode starts a node. In its definition, DESTINATION stands for a new directory.
func startExportNode(t testing.TB, binary, definition string) *exportNode {
	n := &exportNode{destination: t.TempDir()}
	o := rig.Options{Binary: binary, Memory: "4GiB", Destinations: []string{n.destination}}
	n.cluster = &cluster{Cluster: rig.NewCluster(t, o), t: t}
	n.balancer = n.Nodes[0].HTTP
	n.startNodes(strings.ReplaceAll(definition, "DESTINATION", n.destination))
	n.awaitExports()
	return n
}

// awaitExports waits until the node owns its exports, and has read or written each destination.
func (n *exportNode) awaitExports() {
	n.t.Helper()
	n.AwaitStatus(n.t, "exporting", func(s api.Status) bool {
		for _, e := range s.Exports {
			if e.Last == nil {
				return false
			}
		}
		return len(s.Exports) > 0
	})
}

// export runs all exports once.
func (n *exportNode) export() {
	n.t.Helper()
	response, err := n.Nodes[0].Client().Do(n.t.Context(), http.MethodPost, "/api/v1/exports", nil, nil)
	rig.Check(n.t, err)
	defer response.Body.Close()

	var exports []api.Export
	rig.Check(n.t, json.NewDecoder(response.Body).Decode(&exports))
	for _, e := range exports {
		// A repair gives the right rows too, but would hide that the export could not continue its files.
		if e.State == api.ExportFailed || e.Last == nil || e.Last.RepairedTablets > 0 {
			n.t.Fatalf("the export of %s: got %+v with the run %+v, want a run without repairs", e.Table, e, e.Last)
		}
	}
}

// location returns the directory of a table's export.
func (n *exportNode) location(table string) string { return filepath.Join(n.destination, table) }

// snapshots returns the snapshots of a table's export, oldest first.
func (n *exportNode) snapshots(table string) []iceberg.Snapshot {
	folder := filepath.Join(n.location(table), "metadata")
	version := rig.Must(os.ReadFile(filepath.Join(folder, "version-hint.text")))
	text := rig.Must(os.ReadFile(filepath.Join(folder, fmt.Sprintf("v%s.metadata.json", version))))

	var metadata struct{ Snapshots []iceberg.Snapshot }
	rig.Check(n.t, json.Unmarshal(text, &metadata))
	return metadata.Snapshots
}

// current returns the newest snapshot of a table's export.
func (n *exportNode) current(table string) iceberg.Snapshot {
	all := n.snapshots(table)
	return all[len(all)-1]
}
