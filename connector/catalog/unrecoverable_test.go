package catalog

import (
	"testing"

	"nyala/store/vfs"
)

func TestProvenanceOfOlderTablesIsUnknown(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{7})
	r.want(Done, CreateTable{events("old", 1, 1)})
	deleted := r.want(Done, CreateTable{events("deleted", 1, 1)}).Table
	r.want(Done, NoteDeletes{Table: deleted, Rows: 1})
	for _, table := range r.Snapshot().Tables {
		if table.Provenance != (Provenance{}) {
			t.Errorf("table %s has %+v, which release 0.4.0 cannot read", table.Name, table.Provenance)
		}
	}
	r.want(Done, RaiseFormat{8})
	r.want(Done, CreateTable{events("new", 1, 1)})
	view := r.Snapshot()
	for name, want := range map[string]WriteRecord{"old": WritesUnknown, "deleted": Written, "new": NeverWritten} {
		table, _ := view.Table(name)
		if u := view.Unrecoverable(table, view.Cluster, r.Clock()); u.DirectWrites != want || (u.Deleted != 0) != (table.ID == deleted) {
			t.Errorf("got %+v, want direct writes %q", u, want)
		}
	}
}
