package live

// The layouts of a snapshot, which describe the same rows for different engines.

import (
	"net/http"
	"strings"

	"nyala/connector/catalog"
)

// layout is a way to arrange the files of a snapshot. Its value is the folder of its metadata.
type layout string

const (
	layoutPlain    layout = ""          // which all engines read
	layoutByDay    layout = "by-day/"   // the stable manifests are partitioned, if the ranges allow that
	layoutCombined layout = "combined/" // small delete files are combined
)

// layoutFor returns the fastest layout for the client of a request. Only Iceberg's Java and Python
// libraries get a partition spec, because other clients have their own transforms: DuckDB 1.5 would
// skip no manifest, and would reject a comparison with 'infinity'.
func layoutFor(r *http.Request) layout {
	library := r.Header.Get("X-Client-Version")
	switch {
	case strings.HasPrefix(library, "Apache Iceberg"), strings.HasPrefix(library, "PyIceberg"):
		return layoutByDay
	case strings.HasPrefix(r.UserAgent(), "duckdb/v1."):
		return layoutCombined
	}
	return layoutPlain
}

// ifPossible returns l, or layoutPlain if the table does not support l.
func (l layout) ifPossible(t *catalog.Table) layout {
	if l == layoutByDay && t.Schema.Range == nil {
		return layoutPlain
	}
	return l
}

// stable returns the layout of the stable manifests. Their delete files are not combined, because
// reading them would open sleeping tablets.
func (l layout) stable() layout {
	if l == layoutCombined {
		return layoutPlain
	}
	return l
}
