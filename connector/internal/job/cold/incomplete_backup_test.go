package cold_test

import (
	"strings"
	"testing"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/remedytest"
	"nyala/store/rowset"
)

// wantOutput runs a command, which must exit with a status and print some texts.
func (w *world) wantOutput(status int, command string, texts ...string) remedytest.Result {
	w.T.Helper()
	got := remedytest.Try(w.Cluster, strings.Fields(command)...)
	for _, text := range texts {
		if got.Status != status || !strings.Contains(got.String(), text) {
			w.T.Fatalf("nyala %s: got status %d and:\n%s\nwant status %d and %q", command, got.Status, got, status, text)
		}
	}
	return got
}

func TestBackupLacksOnlyTheDamagedTable(t *testing.T) {
	withColdRows(t, 1, func(w *world) {
		const from = " --from " + clustertest.Vault
		w.Apply(clustertest.Adding(clustertest.SecondTable))
		w.BackUp(clustertest.Vault)

		// Only an object that no backup has yet can damage the next one.
		saved := w.objects()
		w.send(0, "another day", idOn(oldDays, 0))
		w.AwaitCold("events", oldDays+1)
		var object string
		for _, name := range w.objects() {
			if strings.HasSuffix(name, rowset.ParquetSuffix) && !strings.Contains(strings.Join(saved, " "), name) {
				object = name
			}
		}
		w.Must(w.Shared.Remove(object))
		lacks := "it lacks table events, because the object " + object + " is missing"
		w.wantOutput(1, "backup create --to "+clustertest.Vault, lacks)
		w.wantOutput(0, "backup list"+from, "second, INCOMPLETE: lacks events")
		w.wantOutput(3, "backup verify"+from, ": intact", "incomplete: "+lacks)

		// The status knows it from the location, and the short keep spares the last backup of the table.
		w.Apply(clustertest.Adding("backups: [{to: " + clustertest.Vault + ", every: 1m, keep: 1m}]"))
		time.Sleep(3 * time.Minute)
		w.restart()
		w.awaitProblem("is incomplete: " + lacks)

		w.Apply(clustertest.Replacing("tables: []"))
		w.DropNow("n1", "events")
		w.DropNow("n1", "second")
		w.AwaitThat("the dead letters are deleted", func() bool { return len(w.Nodes["n1"].Catalog.Snapshot().Clearing()) == 0 })
		rejected := w.wantOutput(1, "restore --yes"+from, lacks)
		r := remedytest.Follow(w.Cluster, rejected.String(), "other tables of this one, run nyala restore --from %s --backup %s")
		others := r.Run("nyala restore")
		var ids []string
		for _, text := range w.texts {
			ids = append(ids, text[strings.LastIndexByte(text, ' ')+1:])
		}
		r.WantRows("second", "id", ids...)

		r = remedytest.Follow(w.Cluster, others.Stderr, "if there is one, run nyala restore --from %s --table %s")
		if got := r.Run("nyala restore"); !strings.Contains(got.Stderr, "is the last one with table events") {
			t.Errorf("got %s", got)
		}
		r.Nyala("connector", "resume", "app")
		w.wantRowsAfter(r)
	})
}
