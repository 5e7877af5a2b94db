package replicas

// The format of a tablet's new files, according to the catalog.

import (
	"nyala/connector/catalog"
	"nyala/store"
	"nyala/store/rowset"
)

func formatOf(view *catalog.Snapshot, spec store.Spec) rowset.Format {
	format := basicFormatOf(view, spec)
	if format == rowset.LargePages {
		return rowset.LargeDictionaries
	}
	return format
}

func basicFormatOf(view *catalog.Snapshot, spec store.Spec) rowset.Format {
	if t, ok := view.Tablet(catalog.TabletID(spec.ID)); ok {
		if table, ok := view.TableByID(t.Table); ok && table.PageSize == catalog.SmallPages {
			return rowset.SmallPages
		} else if ok && table.PageSize == catalog.LargePages {
			return rowset.LargePages
		}
	}
	return store.DefaultFormat(spec.Schema)
}
