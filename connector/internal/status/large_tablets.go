package status

// The note about a table whose tablets grow without bound.

import (
	"fmt"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/codes"
)

const (
	gigabyte         = 1_000_000_000
	largeTabletBytes = 50 * gigabyte
)

// noteLargeTablets adds a note if a table without ranges has a large tablet. Tablets never split, so
// only a rebuild helps, and that takes longer the later it starts.
func (s *Builder) noteLargeTablets(table *catalog.Table, sum api.Table, largest int64) {
	if largest < largeTabletBytes || table.Schema.Range != nil || table.Retired || catalog.IsHidden(table.Name) {
		return
	}
	remedy := "if it keeps growing, raise hash.buckets or add a range, with nyala apply --rebuild"
	switch {
	case strings.HasPrefix(table.Name, "nyala."):
		remedy = "delete old dead letters with nyala dead-letters delete, or set dead_letters.retain"
	case !sum.SizeUnknown && largest > 2*sum.Bytes/int64(sum.Tablets):
		remedy = "its rows are spread unevenly, so add key columns to hash.columns, with nyala apply --rebuild"
	}
	text := fmt.Sprintf("table %s has no ranges, and its largest tablet has %d GB, which must fit on one disk and is slow to "+
		"move or re-replicate", table.Name, largest/gigabyte)
	s.notes = append(s.notes, Finding{Cause: Cause{CauseOther, text}, Code: codes.LargeTablet, Of: OfTable(table.Name),
		Severity: api.SeverityOK, Text: text, Remedy: remedy})
}
