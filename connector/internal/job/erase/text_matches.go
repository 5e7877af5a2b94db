package erase

// The rows that a purge lists, but does not delete, because they match only by text.

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"nyala/connector/api"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// textMatches collects the keys of such rows, and of such earlier versions of rows.
type textMatches struct {
	sync.Mutex
	// Each has at most listedMax keys. A row is likely if the field of a condition's column has a long value.
	likely, others map[string]bool
}

func (m *textMatches) add(key string, likely bool) {
	m.Lock()
	defer m.Unlock()
	if m.likely == nil {
		m.likely, m.others = map[string]bool{}, map[string]bool{}
	}
	keys := m.others
	if likely {
		keys = m.likely
	}
	if len(keys) < listedMax {
		keys[key] = true
	}
}

// keyText returns the condition that selects a row.
func keyText(s *schema.Schema, row []schema.Value) string {
	var terms []string
	for _, i := range s.Key {
		terms = append(terms, where.Text(&rowset.Predicate{Column: s.Columns[i].ID, Op: rowset.Equal, Values: row[i : i+1]}, s))
	}
	return strings.Join(terms, " and ")
}

// listTextMatches reports them. The purge is incomplete while a likely one awaits the user's decision.
func (r *run) listTextMatches(context.Context) error {
	m := &r.unevaluated
	m.Lock()
	likely, others := slices.Sorted(maps.Keys(m.likely)), slices.Sorted(maps.Keys(m.others))
	m.Unlock()
	const remedy = "review the rows that match by text, and purge the right ones by key, or add --contains TEXT"
	if likely != nil && len(r.Contains) == 0 {
		r.remains("rescued values that contain those of the condition, but cannot stand for its columns: " + remedy)
	} else if likely != nil || others != nil {
		r.outOfReach("rescued values that may have those of the condition, in another field or form: " + remedy)
	}
	keys := append(likely, slices.DeleteFunc(others, func(key string) bool { return slices.Contains(likely, key) })...)
	r.update(func(d *api.Deletion) { d.TextMatches = keys[:min(len(keys), listedMax)] })
	return nil
}
