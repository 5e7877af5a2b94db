package status

// The count of writes that were ignored for their version.

import (
	"maps"
	"sync"

	"nyala/connector/catalog"
)

// Outdated counts, by table, the rows that this node sent and a tablet ignored as outdated.
type Outdated struct {
	mu struct {
		sync.Mutex
		rows map[catalog.TableID]int64
	}
}

// Add counts rows of a tablet.
func (o *Outdated) Add(view *catalog.Snapshot, tablet catalog.TabletID, rows int64) {
	t, ok := view.Tablet(tablet)
	if !ok {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.rows == nil {
		o.mu.rows = map[catalog.TableID]int64{}
	}
	o.mu.rows[t.Table] += rows
}

// byName returns the count of each table that has a version column, also if it is zero.
func (o *Outdated) byName(view *catalog.Snapshot) map[string]int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.mu.rows, func(id catalog.TableID, _ int64) bool {
		_, exists := view.TableByID(id)
		return !exists && id < view.NextTable
	})
	out := map[string]int64{}
	for _, t := range view.Tables {
		if t.Schema.VersionColumn() >= 0 && !catalog.IsHidden(t.Name) {
			out[t.Name] = o.mu.rows[t.ID]
		}
	}
	return out
}
