package ingest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func newWorldWithSASL(t *testing.T) *world {
	return newWorld(t, map[string]int32{"app": 4}, kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "p"))
}

func TestMissingSASLIsNamedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWorldWithSASL(t).connector()
		for range 30 {
			time.Sleep(time.Second)
			if reason := n.Status().Reason; !strings.Contains(reason, "kafka.sasl") {
				t.Fatalf("got the reason %q", reason)
			}
		}
	})
}

// TestFailedLoginLeavesNoReason breaks one kind of connection while no login is possible. The topic
// is idle, so no record clears a reason.
func TestFailedLoginLeavesNoReason(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.Metadata, kmsg.Heartbeat} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorldWithSASL(t)
			var failing atomic.Bool
			login := func(o *setup) {
				o.Kafka.SASL.Mechanism = "PLAIN"
				o.Kafka.Credentials = func(context.Context) (Credentials, error) {
					if failing.Load() {
						return Credentials{}, errors.New("the provider is down")
					}
					return Credentials{Username: "u", Password: "p"}, nil
				}
			}
			nodes := []*node{w.connector(login), w.connector(login)}
			time.Sleep(time.Minute)
			failing.Store(true)
			w.cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				w.cluster.KeepControl()
				return nil, errors.New("the connection breaks"), failing.Load()
			})
			w.await("the reason", func() bool { return strings.Contains(nodes[0].Status().Reason, "the provider is down") })
			time.Sleep(20 * time.Second)
			failing.Store(false)
			time.Sleep(time.Minute)
			for _, n := range nodes {
				st := n.Status()
				for _, p := range st.Partitions {
					st.Reason += p.Reason
				}
				if st.Reason != "" || len(st.Partitions) != 2 {
					t.Errorf("%s: got %d partitions and the reason %q", key.Name(), len(st.Partitions), st.Reason)
				}
			}
		})
	}
}
