package recovery

import (
	"fmt"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/offsets"
)

func TestPlanNamesWhatARebuiltTableLoses(t *testing.T) {
	app, copying := offsets.Source{Connector: "app"}, offsets.Source{Connector: offsets.WriterPrefix}
	table := &catalog.Table{Rebuilt: catalog.Rebuilt{At: 100}, Partitions: []catalog.Partition{{Created: 50}, {Created: 150}}}
	table.Name = "t"
	for name, c := range map[string]struct {
		created       catalog.Micros
		ledger        map[offsets.Source]int64
		since         catalog.Micros // of the connector's first settings version
		from          int64
		lacks, undoes bool
	}{
		"a complete copy":                 {50, map[offsets.Source]int64{copying: 9, app: 45}, 100, 45, false, false},
		"a part of the copy":              {50, map[offsets.Source]int64{copying: 3}, 100, 0, true, true},
		"a later range":                   {150, nil, 100, 40, false, false},
		"a later range, a forgotten swap": {150, nil, 200, 0, false, true},
	} {
		k := &catalog.Connector{Name: "app", Table: "t", Life: 2,
			Versions: []catalog.SettingsVersion{{Version: 2, Since: c.since, From: []catalog.Position{{Next: 40}}}}}
		p := &recoveryPlan{left: []leftTablet{{table: "t", created: c.created, ledger: c.ledger}}}
		p.completeUntil = map[catalog.TableID]catalog.Micros{}
		p.checkCopy(table, &p.left[0], &api.LostTablet{Bucket: 1})
		rewind := p.rewindOf(k, table, []catalog.Checkpoint{{Source: app, Next: 60}})
		p.checkReread(k, table, rewind)
		says := func(text string) bool { return strings.Contains(fmt.Sprint(p.Losses), text) }
		if rewind.From[0].Next != c.from || says("table t, bucket 1, may lack") != c.lacks || says("can undo direct writes") != c.undoes {
			t.Errorf("%s: got %+v and %q", name, rewind.From, p.Losses)
		}
	}
}
