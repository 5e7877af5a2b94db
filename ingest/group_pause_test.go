package ingest

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/offsets"
)

func TestPausedConnectorKeepsCopiesOut(t *testing.T) {
	for says, adjust := range map[string]func(*setup){
		"held by a paused connector": func(*setup) {},
		"`dead_letter_topic`":        func(o *setup) { o.Group, o.OriginalGroup, o.DeadLetterTopic = "test", "nyala-app", "bad" },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, map[string]int32{"app": 1, "bad": 1})
			var paused atomic.Bool
			w.produce("app", 0, 0, 10)
			original := w.connector(memberOf(clusters[1], "n1"), func(o *setup) { o.Idle = paused.Load })
			w.checkpointed(map[int32]int64{0: 10})
			w.await("a commit", func() bool { return w.commit(0) == 10 })
			paused.Store(true)
			original.FollowIdle()
			time.Sleep(15 * time.Second)
			restored := w.connector(memberOf(clusters[2], "n1"), adjust)
			time.Sleep(3 * time.Minute)
			if why := restored.Excluded(); !strings.Contains(why, says) || restored.partition(0) != nil || w.commit(0) != 10 {
				t.Errorf("got %q and the commit %d, want %q", why, w.commit(0), says)
			}
			original.stop()
			time.Sleep(time.Minute)
			if restored.partition(0) == nil {
				t.Errorf("it does not replace a cluster that is gone: %q", restored.Excluded())
			}
		})
	}
}

func TestSessionTimeoutFollowsTheBrokersMinimum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1}, kfake.GroupMinSessionTimeout(40*time.Second))
		w.produce("app", 0, 0, 10)
		n := w.connector()
		w.checkpointed(map[int32]int64{0: 10})
		if got := n.sessionTimeout(); got != 45*time.Second {
			t.Errorf("got the session timeout %s, want 45s", got)
		}
	})
}

func TestUnreadablePolicyCountsAsCompacted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.cluster.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
			resp.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: "app", ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			return resp, nil, true
		})
		for _, denied := range []bool{true, false} {
			r, err := OpenReread(t.Context(), RereadOptions{Connector: w.connector().options, Schema: eventTable(),
				Sources: []RereadSource{{Source: offsets.Source{Connector: "app", Topic: w.cluster.TopicInfo("app").TopicID}}}})
			if err != nil {
				t.Fatal(err)
			}
			r.Close()
			if s := r.Sources()[0]; s.Compacted != denied || s.PolicyUnknown != denied {
				t.Errorf("denied %v: got %+v", denied, s)
			}
		}
	})
}
