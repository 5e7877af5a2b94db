package ingest

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

func TestScopedTruncationReachesEveryTablet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var scoped atomic.Int32
		sender := NewSender(SenderOptions{Write: func(_ context.Context, _ uint64, entry []byte) (Answer, error) {
			if p, err := batch.ParseWrite(entry); err == nil && !p.Scope.All() {
				scoped.Add(1)
			}
			return Answer{Status: Applied}, nil
		}})
		t.Cleanup(sender.Close)
		w.connector(func(o *setup) {
			o.Settings.Options = decode.Options{Format: "debezium-json", Changes: true, Fields: map[string]string{"text": "source.table"}}
			o.Sender = sender
		})
		w.produceRecords(&kgo.Record{Topic: "app", Value: []byte(`{"op":"t","source":{"table":"a"}}`)})
		w.checkpointed(map[int32]int64{0: 1})
		if got := scoped.Load(); got != 4 {
			t.Errorf("got %d scoped truncations, want one for each of the 4 tablets", got)
		}
	})
}
