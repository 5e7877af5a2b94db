package status

// The cold setting of a table, and its bytes that are in cold storage or due to move there.

import (
	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
)

// describeCold returns nil if a table's definition omits the setting.
func describeCold(c catalog.Cold) *api.Cold {
	switch {
	case c.None:
		return &api.Cold{None: true}
	case c == catalog.Cold{}:
		return nil
	}
	return &api.Cold{After: configs.WrittenDuration(c.After), To: c.To, Grace: configs.WrittenDuration(c.Grace)}
}

// ColdSizes returns a table's ColdBytes and PendingBytes, as the status does. Clients request a
// table's description before they read or load it, so ColdSizes calls reports only if the catalog
// lacks a size, which is while a tablet that may be cold is awake.
func ColdSizes(view *catalog.Snapshot, table *catalog.Table, now catalog.Micros, reports func() map[string]api.Local) (
	cold, pending int64) {
	if table.Cold == (catalog.Cold{}) {
		return 0, 0
	}
	s := Builder{View: view, Times: catalog.Times{Now: now}}
	for _, p := range table.Partitions {
		for bucket, id := range p.Tablets {
			t, ok := view.Tablet(id)
			if !ok || t.Offloaded == nil && !table.IsCold(p.High, now) {
				continue
			}
			if t.Asleep == nil && s.Reports.Said == nil {
				s.Reports.Said = reports()
			}
			out := s.mergeTablet(table, p, bucket, t)
			cold, pending = cold+out.ColdBytes, pending+out.PendingBytes
		}
	}
	return cold, pending
}
