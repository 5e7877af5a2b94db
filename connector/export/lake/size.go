package lake

// The size of an export, for its progress and the check of free space.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/api"
	"nyala/connector/export/internal/sample"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/read/query"
)

// measure counts the rows that the export must write, and checks that they fit. It omits those of
// generations that turn out to be worth a rewrite.
func (a *attempt) measure(ctx context.Context) error {
	a.meter.Step("counting the rows")
	total, sinceOf := int64(0), map[uint64]int64{}
	for _, t := range a.snapshot.Tablets {
		since := a.exportedUntil(t)
		if a.rewritesAll() || a.purged[t.ID] {
			since = 0
		}
		rows, err := a.count(ctx, t, since)
		if err != nil {
			return fmt.Errorf("tablet %d: %w", t.ID, err)
		}
		if rows > 0 {
			total, sinceOf[t.ID] = total+rows, since
		}
	}
	a.meter.Begin("writing", total, api.UnitRows)
	disk := diskspace.Disk{Name: "the disk of " + a.Place.URI(""), Space: place.Space(a.Place)}
	if _, known := disk.Available(); !known || total < sample.RowsLeast {
		return nil
	}
	s := a.snapshot
	first, err := sample.Take(s.Schema, a.fileOptions(), slices.Sorted(maps.Keys(sinceOf)), func(id uint64) (query.Stream, error) {
		return a.read(ctx, s.Request(id, s.Schema.Columns, sinceOf[id]))
	})
	if err != nil {
		return err
	}
	return disk.Check("the export", first.Bytes(total), "free up space, or export to another destination")
}
