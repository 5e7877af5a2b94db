package definition_test

import (
	"testing"
	"testing/synctest"

	"nyala/connector/internal/clustertest"
	"nyala/ingest/decode"
)

// wantRejectedInFormatSix adds a definition to a cluster that has not finished its upgrade.
func wantRejectedInFormatSix(t *testing.T, definition, want string) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		defer c.StopAll()
		c.Rules["n1"] = decode.ThirdRules
		c.StartAll()
		c.AwaitRevision(1)
		c.WantRejection(clustertest.Adding(definition), want)
	})
}

// A replica of an older release would ignore the patch of a partial update.
func TestRescueNeedsDataFormatSeven(t *testing.T) {
	wantRejectedInFormatSix(t, `
tables: [{name: t, columns: [{name: id, type: int64}, {name: x, type: json, nullable: true}], primary_key: [id]}]
connectors: [{name: t, topics: [t], table: t, rescue: x}]`, "rescue needs data format 7")
}

func TestCellVersionsNeedDataFormatSeven(t *testing.T) {
	wantRejectedInFormatSix(t, `tables: [{name: t, primary_key: [id], version_column: v, cell_versions: c,
  columns: [{name: id, type: int64}, {name: v, type: int64}, {name: c, type: json, nullable: true}]}]`, "cell_versions, bloom")
}

func TestEnvelopeNeedsDataFormatSeven(t *testing.T) {
	wantRejectedInFormatSix(t, `
tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id]}]
connectors: [{name: t, topics: [t], table: t, envelope: canal}]`, "needs data format 7")
}
