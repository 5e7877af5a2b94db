package ingest

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/internal/generation"
	"nyala/store/schema"
)

func TestOwnerWaitsForItsGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		position := schema.Column{ID: 1, Name: "position", Type: schema.Type{Kind: schema.Int64}}
		w.addTable("events", &schema.Schema{Version: 1, Columns: []schema.Column{position}, Key: []int{0}, Buckets: 1}, 0, everything)
		stale := generation.Logs{}.WithTopic(generation.TopicID{1}, "earlier")
		var logs atomic.Pointer[generation.Logs]
		logs.Store(&stale)
		versions := &SettingsVersions{
			Each:        []SettingsVersion{{Settings: Settings{Options: decode.Options{Add: map[string]string{"position": "offset"}}}}},
			Generations: func() (generation.Logs, bool) { return *logs.Load(), true },
		}
		n := w.connector(func(o *setup) { o.SettingsVersions = func() (*SettingsVersions, error) { return versions, nil } })
		w.produceRecords(&kgo.Record{Topic: "app", Value: []byte(`{}`)})
		w.await("a reason", func() bool { return strings.Contains(n.Status().Reason, "column position needs the generation") })

		logs.Store(new(stale.WithTopic(w.cluster.TopicInfo("app").TopicID, "app")))
		w.checkpointed(map[int32]int64{0: 1})
		if rows := w.rows("events"); !slices.Equal(rows, []string{"1000000000000000"}) {
			t.Errorf("got the rows %q, want offset 0 of generation 1", rows)
		}
	})
}
