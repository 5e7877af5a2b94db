package sequences_test

// The ways out after cold rows or their replicas are lost. They run on a table that a restore is about to
// replace, so the model need not know which rows are in which object.

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/coldmanifest"
	"nyala/connector/internal/parquetout"
	"nyala/store/vfs"
)

// loseColdRows checks that the manifests give exactly the table's cold rows. It then gives up each object, which
// must remove exactly that object's rows.
func (c *cluster) loseColdRows(name string) {
	table, _ := c.view().Table(name)
	if !table.Cold.Moves() || len(c.view().Offloaded(table)) == 0 {
		return
	}
	c.await("the manifests are current", func() bool {
		time.Sleep(time.Second)
		table, _ = c.view().Table(name)
		return !slices.ContainsFunc(c.view().Offloaded(table), func(t *catalog.Tablet) bool {
			_, isDue := table.ManifestDue(t)
			return t.Asleep == nil || isDue || table.IsReadyToMove(t, c.Nodes["n1"].Clocks.Times().Timestamp)
		})
	})

	before := c.objectsOf(table)
	byObject, local := c.rowsInColdStorage(table)
	left := slices.Clone(before)
	for _, rows := range byObject {
		left = withoutRows(left, rows)
	}
	for _, t := range c.view().Tablets {
		if t.Table == table.ID && t.Offloaded == nil {
			local = int64(len(left)) // no manifest counts its rows
		}
	}
	if int64(len(left)) != local {
		check(fmt.Errorf("the manifests lack the rows %q, but count %d local ones", left, local))
	}

	for _, object := range slices.Sorted(maps.Keys(byObject)) {
		rows := byObject[object]
		check(c.Shared.Remove(object))
		var dropped api.DroppedRowSet
		c.call(http.MethodPost, "cold/drop-rowset?object="+url.QueryEscape(object), "", &dropped)
		before = withoutRows(before, rows)
		if got := c.objectsOf(table); !slices.Equal(got, before) || dropped.Rows != int64(len(rows)) {
			check(fmt.Errorf("after %d of the rows %q were given up, got %q, want %q", dropped.Rows, rows, got, before))
		}
	}
}

// objectsOf returns the sorted rows of a table as JSON.
func (c *cluster) objectsOf(table *catalog.Table) []string {
	in, _, err := c.ReadAt("n1", table.Name, 0, nil, 30*time.Second)
	check(err)
	rows, err := readObjects(in, table.Schema.Columns)
	check(err)
	return rows
}

// rowsInColdStorage returns the live rows of each Parquet object, and the number of other rows, by the manifests.
func (c *cluster) rowsInColdStorage(table *catalog.Table) (byObject map[string][]string, local int64) {
	ctx, temp := context.Background(), c.T.TempDir()
	files, err := place.Open(temp, place.Options{FS: vfs.OS()})
	check(err)
	byObject = map[string][]string{}
	for _, t := range c.view().Offloaded(table) {
		from, err := place.Open(c.view().ColdLocation(table, t.ID), place.Options{FS: c.Shared})
		check(err)
		m, err := coldmanifest.Read(ctx, from, "")
		check(err)
		local += m.LocalRows
		for _, stored := range m.RowSets {
			file, err := os.Create(path.Join(temp, "live.parquet"))
			check(err)
			check(m.WriteRows(ctx, stored, temp, file))
			check(file.Close())
			in, err := parquetout.Read(ctx, files, "live.parquet", table.Schema.Columns)
			check(err)
			object := path.Join(c.view().ColdLocation(table, t.ID), stored.Parquet.Name)
			byObject[object], err = readObjects(in, table.Schema.Columns)
			check(err)
		}
	}
	return byObject, local
}

// withoutRows removes each of some rows once. The table must have them.
func withoutRows(table, rows []string) []string {
	for _, row := range rows {
		i := slices.Index(table, row)
		if i < 0 {
			check(fmt.Errorf("cold storage has the row %s, which the table lacks or has less often", row))
		}
		table = slices.Delete(table, i, i+1)
	}
	return table
}
