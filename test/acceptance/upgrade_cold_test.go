//go:build external

package acceptance

// The cold ranges that an upgrade must keep.

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const agedTable = `
  - name: aged
    columns: [{name: day, type: timestamp}, {name: id, type: int64}]
    primary_key: [day, id]
    hash: {columns: [id], buckets: 1}
    range: {column: day, every: 1d, cold: {after: 1d, to: '%s'}}`

// agedRows is the model of the table aged, whose only range is old enough to be cold. It has the ids
// from first to below next.
type agedRows struct {
	*trial
	first, next int
}

func (r *trial) coldStorage() string { return filepath.Join(r.destinations(), "cold") }

// add loads rows, and moves them to cold storage.
func (a *agedRows) add(count int) {
	rows := []byte("day,id\n")
	for id := a.next; id < a.next+count; id++ {
		rows = fmt.Appendf(rows, "2026-01-01T12:00:00Z,%d\n", id)
	}
	a.next += count
	file := filepath.Join(a.dir, fmt.Sprintf("aged-%d.csv", a.next))
	rig.Check(a, os.WriteFile(file, rows, 0o644))
	a.cluster.Nyala(a, "load", "aged", file)

	a.cluster.Nyala(a, "tablet", "offload", "aged")
	a.cluster.AwaitStatus(a, "with the table aged in cold storage", func(s api.Status) bool {
		return slices.ContainsFunc(s.Tables, func(t api.Table) bool { return t.Name == "aged" && t.ColdBytes > 0 && t.PendingBytes == 0 })
	})
	a.compare()
}

// deleteOldest deletes rows of the first cold object.
func (a *agedRows) deleteOldest(count int) {
	a.first += count
	a.cluster.Nyala(a, "delete", "aged", "--where", fmt.Sprint("id < ", a.first), "--yes")
	a.compare()
}

// compare compares the table on every node with the model.
func (a *agedRows) compare() {
	var want strings.Builder
	want.WriteString("id\n")
	for id := a.first; id < a.next; id++ {
		fmt.Fprintln(&want, id)
	}

	for _, node := range a.cluster.Nodes {
		got, err := node.Run(a.ctx, "scan", "aged", "--columns", "id", "--order", "key", "--format", "csv")
		rig.Check(a, err)
		if string(got) != want.String() {
			a.Fatalf("the table aged on %s does not have the ids from %d to below %d:\n%s", node.ID, a.first, a.next, got)
		}
	}
}
