package readers

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
)

func TestHoldsFollowTheirReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Registry
		want := func(after time.Duration, holds ...catalog.HoldTable) {
			t.Helper()
			time.Sleep(after)
			if got := g.Long(time.Now(), nil, func(context.Context) string { return "ann" }); !slices.Equal(got, holds) {
				t.Fatalf("got %+v, want %+v", got, holds)
			}
		}
		begin := func(ctx context.Context, table catalog.TableID) (*Read, catalog.HoldTable) {
			time.Sleep(time.Second)
			at := time.Now().UnixMicro()
			return g.Begin(ctx, "a scan", table, at), catalog.HoldTable{Table: table, At: catalog.Micros(at), Reader: "a scan by ann"}
		}
		running, endJob := context.WithCancel(t.Context())
		short, _ := begin(t.Context(), 1)
		older, ofOlder := begin(t.Context(), 1)
		_, ofEndless := begin(t.Context(), 1)
		export, ofExport := begin(OfJob(running, "export"), 2)
		ofExport.Reader, ofExport.Job = "job export", "export"
		want(0)
		short.End(PauseMax)
		want(LongAfter, ofOlder, ofExport)
		older.End(PauseMax)
		export.End(0)
		ofOlder.Paused = true
		want(PauseMax/2, ofOlder, ofExport)
		endJob()
		want(0, ofOlder)
		want(PauseMax/2, ofEndless)
		want(heldAtMost)
	})
}
