package complete_test

// What happens in the cluster.

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

func (w *world) leader() string {
	ids := w.IDs()
	return ids[slices.IndexFunc(ids, func(id string) bool { return w.Nodes[id] != nil && w.Nodes[id].System.Leads() })]
}

func TestPausedConnectorKeepsItsTimeThroughARestart(t *testing.T) {
	run(t, 1, func(w *world) {
		before := w.send("app", 0)
		w.awaitComplete("events", before)
		w.SetDesired(catalog.Paused)
		sent := w.send("app", 0)
		w.wantHeld(sent, api.HoldPaused, "nyala connector resume app")

		held := w.table("events").CompleteThrough
		for _, stop := range []func(){func() { w.Kill("n1", 0) }, func() { w.Stop("n1") }} {
			stop()
			w.Start("n1")
			w.AwaitHealthy("n1")
			if got := w.table("events").CompleteThrough; got != held || got < before {
				w.T.Errorf("got %s after a restart, want %s", got, held)
			}
		}
		w.SetDesired(catalog.Running)
		w.awaitComplete("events", sent)
	})
}

func TestFailedConnectorHoldsItsTableAndTheDeadLetters(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", now())
		w.Send(0, "not json")
		sent := now() + 1
		w.wantHeld(sent, api.HoldFailed, "connector app has failed")
		if got := w.table("nyala.dead_letters").CompleteThrough; got >= sent {
			w.T.Errorf("the dead letters are complete through %s", got)
		}
	}, "format: json", "format: json\n    on_bad_record: fail")
}

func TestDefinitionSaysWhichInputCounts(t *testing.T) {
	run(t, 1, func(w *world) {
		for _, topic := range []string{"more", "other"} {
			w.Must(w.Broker.CreateTopic(topic, 1, nil))
		}
		w.awaitComplete("events", now())

		// A new topic and a new connector both bring records from before the table's time.
		for topic, change := range map[string]api.ApplyRequest{
			"more": connector("app", "topics: [app, more]"), "other": connector("other", "topics: [other]"),
		} {
			sent := w.send(topic, 0)
			w.AwaitThat("the time passes the record", func() bool { return w.table("events").CompleteThrough > sent })
			_, err := w.Submit("n1", change)
			w.Must(err)
			w.wantUnknown("events")
			w.awaitComplete("events", sent)
		}

		// Without connectors, only direct writes count.
		w.SetDesired(catalog.Paused)
		time.Sleep(5 * time.Second)
		w.Apply(clustertest.Replacing(w.EditedTable()))
		began := now()
		if s := w.snapshot("events", ""); s.CompleteThrough < int64(began) || s.CompleteThrough > s.Timestamp {
			w.T.Errorf("got %d for a snapshot of %d, want at least %d", s.CompleteThrough, s.Timestamp, began)
		}
	})
}

func TestSeekMakesTheTimeUnknown(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", w.send("app", 0))
		w.Seek(clustertest.ToOffset(0, 0))
		w.wantUnknown("events")

		release := w.holdFetches()
		defer release()
		w.SetDesired(catalog.Running)
		w.wantHeld(1, api.HoldLag, "partition 0 of app")
		release()
		w.awaitComplete("events", now())
	})
}

func TestTimeFollowsARenameAndARebuild(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", w.send("app", 0))
		w.BeginRebuild("buckets: 2", "buckets: 3")
		w.AwaitRebuild("n1")
		sent := w.send("app", 1)
		w.awaitComplete("events", sent)

		w.SetDesired(catalog.Paused)
		later := w.send("app", 1)
		w.Apply(clustertest.Adding(w.EditedTable("name: events", clustertest.Renaming("events", "clicks"), "buckets: 2", "buckets: 3") +
			"\n" + strings.Replace(connector("app", "topics: [app]").Text, "events", "clicks", 1)))
		if got := w.table("clicks").CompleteThrough; got < sent || got >= later {
			w.T.Errorf("got %s, want a time between %s and %s", got, sent, later)
		}
	})
}

func TestRestoredTableIsIncompleteUntilItHasCaughtUp(t *testing.T) {
	run(t, 1, func(w *world) {
		w.awaitComplete("events", w.send("app", 0))
		w.BackUp(clustertest.Vault)
		sent := w.send("app", 0)
		w.awaitComplete("events", sent)

		w.Apply(clustertest.Adding(clustertest.SecondTable))
		w.Must(w.CallNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil))
		w.AwaitThat("the drop is complete", func() bool { return len(w.Nodes["n1"].Catalog.Snapshot().Clearing()) == 0 })
		w.Restore(api.RestoreRequest{})
		w.wantHeld(1, api.HoldPaused, "resume app")
		w.ResumeConnector("app")
		w.awaitComplete("events", sent)
	})
}

func TestRecoveryMakesTheTimeUnknown(t *testing.T) {
	run(t, 3, func(w *world) {
		w.awaitComplete("events", w.send("app", 0))
		release := w.holdFetches()
		defer release()
		w.Kill("n2", 0)
		w.Kill("n3", 0)
		time.Sleep(time.Minute)
		_, err := w.Recovery("n1", http.MethodPost, "n2", "n3")
		w.Must(err)
		w.wantUnknown("events")
		release()
		w.awaitComplete("events", now())
	})
}

func TestNewLeaderContinues(t *testing.T) {
	run(t, 3, func(w *world) {
		sent := w.send("app", 0)
		w.awaitComplete("events", sent)
		leader := w.leader()
		w.node = map[bool]string{true: "n2", false: "n1"}[leader == "n1"]
		w.awaitComplete("events", sent)
		w.Kill(leader, 0)
		if got := w.table("events").CompleteThrough; got < sent {
			w.T.Errorf("got %s without a leader, want at least %s", got, sent)
		}
		w.awaitComplete("events", w.send("app", 1))
	})
}

// A node uses its own clock while that is within a second of the median.
func TestFastClockOfTheLeaderDoesNotCount(t *testing.T) {
	for _, ahead := range []time.Duration{900 * time.Millisecond, time.Hour} {
		run(t, 3, func(w *world) {
			w.awaitComplete("events", now())
			w.node = w.leader()
			w.Clocks[w.node].Set(ahead, 0)
			for range 100 {
				time.Sleep(100 * time.Millisecond)
				if got := w.table("events").CompleteThrough; got > now() {
					w.T.Fatalf("with a clock that is %s ahead, got %s at %s", ahead, got, now())
				}
			}
			w.wantFresh("events")
		})
	}
}

func TestTimeFromWrongClocksIsWithdrawn(t *testing.T) {
	run(t, 1, func(w *world) {
		w.SetClocks(time.Minute)
		w.awaitComplete("events", now()+api.Instant(time.Minute.Microseconds()))
		w.SetDesired(catalog.Paused)
		w.SetClocks(0)
		sent := w.send("app", 0)
		w.wantUnknown("events")
		time.Sleep(time.Minute)
		w.wantHeld(sent, api.HoldPaused, "")
	})
}
