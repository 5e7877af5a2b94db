package exporter_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

func withUUIDs(as string) api.ApplyRequest {
	return clustertest.Adding("exports: [{table: events, every: 10s, to: /lake, uuid: " + as + "}]")
}

// exportingUUIDs runs a test on a node that has exported a UUID.
func exportingUUIDs(t *testing.T, as string, test func(c *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := exportingNode(t, "to: /lake, uuid: "+as)
		c.StartAll()
		defer c.StopAll()
		exportRecord(c, 1)
		test(c)
	})
}

// withoutExports is the definition of exportingNode with other columns, and without the export.
func withoutExports(columns string) string {
	return `tables: [{name: events, primary_key: [id], hash: {columns: [id], buckets: 1}, ` + columns + `}]
connectors: [{name: app, table: events, topics: [app]}]
`
}

func TestApplyRejectsAChangeOfExportedUUIDs(t *testing.T) {
	for has, wants := range map[string]string{"text": "binary", "binary": "text"} {
		exportingUUIDs(t, has, func(c *clustertest.Cluster) {
			c.WantRejection(withUUIDs(wants), "set uuid: "+has+" again, or export to another destination")
			c.Apply(clustertest.Adding("exports: [{table: events, every: 10s, to: /lake/other, uuid: " + wants + "}]"))
		})
	}
}

// Apply does not check an export that is added again, because its files may have been deleted meanwhile.
func TestChangeOfTextUUIDsIsReportedAndCanBeUndone(t *testing.T) {
	for _, waitsForFailure := range []bool{false, true} {
		exportingUUIDs(t, "text", func(c *clustertest.Cluster) {
			c.Apply(clustertest.Replacing(withoutExports("columns: [{name: id, type: uuid}]")))
			c.Apply(withUUIDs("binary"))
			if waitsForFailure {
				time.Sleep(time.Minute) // a failure is only a warning at first
				c.AwaitStatusText(false, "set uuid: text again")
			}
			c.Apply(withUUIDs("text"))
			c.AwaitHealthy("n1")
			exportRecord(c, 2)
		})
	}
}

func TestUUIDsCanChangeBackIfTheCatalogHasMissedACommit(t *testing.T) {
	exportingUUIDs(t, "text", func(c *clustertest.Cluster) {
		system := c.Nodes["n1"].System
		known, _ := system.Catalog.Snapshot().ExportAt(c.EventsTable(), "/lake/events")
		asBinary := catalog.NoteExport{Table: known.Table, Location: known.Location, UUID: known.UUID, At: known.At + 1}
		_, err := system.Commit(c.T.Context(), asBinary)
		c.Must(err)

		c.Apply(withUUIDs("binary"))
		time.Sleep(time.Minute)
		c.Apply(withUUIDs("text"))
		c.AwaitHealthy("n1")
	})
}

func TestUUIDsCanChangeUntilOneIsExported(t *testing.T) {
	const (
		id      = "columns: [{name: id, type: string}]"
		session = "columns: [{name: id, type: string}, {name: sessions, type: 'list<uuid>', nullable: true}]"
	)
	definition := func(columns, as string) api.ApplyRequest {
		return clustertest.Replacing(withoutExports(columns) + withUUIDs(as).Text)
	}
	synctest.Test(t, func(t *testing.T) {
		c := exportingNode(t, "to: /lake")
		c.Config = c.EditedFile("type: uuid", "type: string")
		c.StartAll()
		defer c.StopAll()
		exportRecord(c, 1)

		// The first UUID column may come with the setting, and the last one may go with it.
		c.Apply(definition(session, "text"))
		exportRecord(c, 2)
		c.WantRejection(definition(session, "binary"), "has the uuid sessions as text")
		c.Apply(definition(id+", dropped_columns: [sessions]", "binary"))
		exportRecord(c, 3)
	})
}

func TestUUIDsCanChangeBeforeTheFirstCommit(t *testing.T) {
	exportingUUIDs(t, "binary", func(c *clustertest.Cluster) {
		const other = "exports: [{table: events, every: 10s, to: /lake/other"
		hang := make(chan struct{})
		defer close(hang)
		c.Shared.Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet*", Hang: hang})
		c.Apply(clustertest.Adding(other + "}]"))
		c.Apply(clustertest.Adding(other + ", uuid: text}]"))
	})
}
