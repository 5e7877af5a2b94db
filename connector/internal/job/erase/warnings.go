package erase

// What a delete does besides deleting its rows, or fails to do.

import (
	"fmt"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/store/batch"
	"nyala/store/schema"
)

// clockSkew is how far a producer's clock may be ahead without a warning.
const clockSkew = time.Minute

// timeVersion returns the version column if it is a timestamp, or nil.
func timeVersion(s *schema.Schema) *schema.Column {
	if i := s.VersionColumn(); i >= 0 && s.Columns[i].Type.Kind == schema.Timestamp {
		return &s.Columns[i]
	}
	return nil
}

// noteVersion remembers whether a selected row has a version in the future. A purge erases that version, and
// a delete keeps it as the key's marker.
func (d *tabletDelete) noteVersion(b *batch.Batch, row int) {
	c := timeVersion(d.plan.Schema)
	if c == nil || d.Purge {
		return
	}
	if v := b.Column(c.ID).Value(row); !v.Null && v.Int > d.Now+clockSkew.Microseconds() {
		d.versionIsAhead.Store(true)
	}
}

// addWarnings follows the search of the table.
func (r *run) addWarnings() {
	var list []string
	t := r.target()
	others := r.System.Catalog.Snapshot().TablesSharingTopics(t.Name)
	if others != nil {
		list = append(list, fmt.Sprintf("this does not change the other tables that read the same topic: %s", strings.Join(others, ", ")))
	}
	if r.versionIsAhead.Load() {
		list = append(list, fmt.Sprintf("a selected row has a version (%s) in the future, so after its delete the table ignores the later "+
			"records of that key for its history of %s: to accept them at once, run the same command with --purge, "+
			"or load that key's real latest row after the delete",
			t.Schema.VersionColumnName(), t.History))
	}
	r.update(func(d *api.Deletion) { d.OtherTables, d.Warnings = others, list })
}
