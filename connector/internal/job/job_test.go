package job_test

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store"
)

func withWorld(t *testing.T, nodes int, test func(*world), edits ...string) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nodes, edits...)
		defer w.stop()
		w.begin()
		test(w)
	})
}

func named(name string) *feature {
	all := slices.Concat(jobs(), conditions())
	return &all[slices.IndexFunc(all, func(f feature) bool { return f.name == name })]
}

// job returns the only job of a kind that is not merely scheduled.
func (w *world) job(kind catalog.JobKind) api.Job {
	w.T.Helper()
	all := w.jobs()
	list := slices.DeleteFunc(slices.Clone(all), func(j api.Job) bool { return j.Kind != string(kind) || j.State == api.JobScheduled })
	if len(list) != 1 {
		w.T.Fatalf("got %s, want one job of kind %s", clustertest.JSON(all), kind)
	}
	return list[0]
}

func (w *world) cancel(id string) error {
	return w.stream(w.T.Context(), "jobs/cancel", url.Values{"job": {id}}, nil, new(struct{}))
}

func (w *world) wantError(err error, text string) {
	w.T.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		w.T.Errorf("got %v, want %q", err, text)
	}
}

// Any node lists and cancels a job. The request ends with an error, and succeeds when it is repeated.
func TestCancel(t *testing.T) {
	for name, text := range map[string]string{
		"a rebuild": "not rebuilt", "a restore": "timed out", "a delete": "was cancelled", "a purge": "was cancelled",
		"a replay": "was cancelled", "a backup": "was cancelled",
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, 1, func(w *world) {
				f := named(name)
				if f.prepare != nil {
					f.prepare(w)
				}
				fired, release := w.holdAt(f.point, f.skip)
				result := make(chan error, 1)
				go func() { result <- w.try(f.request) }()
				<-fired
				j := w.job(f.kinds[0])
				if j.State != api.JobRunning || j.Node != "n1" || j.Cancellation == "" {
					t.Errorf("got %+v", j)
				}
				w.Must(w.cancel(j.ID))
				release()
				err := <-result
				w.wantError(err, text)
				w.repeatLater(err, f.request)
				w.finish()
			})
		})
	}
}

func TestCancelExplainsWhatItCannot(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		w.wantError(w.cancel("purge-1"), "there is no job")
		time.Sleep(5 * time.Second)
		w.wantError(w.cancel(w.jobs()[0].ID), "remove it from the definition")
		addSecondTable(w)
		named("a drop").during(w, func() { w.wantError(w.cancel(w.job(catalog.JobClear).ID), "cannot be cancelled") })
		w.finish()
	}, named("an export").config...)
}

func TestCancelledBackupSkipsItsTurnAndSaysSo(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		fired, release := w.holdAt("backup.listed", 0)
		w.Apply(clustertest.Adding("backups: [{to: /lake/vault, every: 1h}]"))
		<-fired
		w.Must(w.cancel(w.job(catalog.JobBackup).ID))
		release()
		time.Sleep(time.Minute)
		w.WantWarning("n1", "its last run was cancelled: nyala backup create")
		if n := len(w.VaultFiles("backups")); n != 0 {
			t.Errorf("got %d backups", n)
		}
		w.Must(w.try(backUp))
		w.AwaitThat("the note ends", func() bool { return len(w.Nodes["n1"].Cluster.Status(w.T.Context()).Warnings) == 0 })
	})
}

func TestConflictNamesTheRunningJob(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		addLetter(w)
		named("a purge").during(w, func() {
			remedy := "run nyala job cancel " + w.job(catalog.JobPurge).ID
			w.wantError(w.try(replay), remedy)
			w.wantError(w.try(rebuild), remedy)
		})
		w.Must(w.try(replay))
		w.finish()
	})
}

// A request whose node is lost must not block the others, nor continue once they have run.
func TestJobOfALostNodeIsFenced(t *testing.T) {
	withWorld(t, 3, func(w *world) {
		fenced, result := make(chan context.Context), make(chan error)
		go func() {
			result <- w.Nodes["n2"].Runner.Do(w.T.Context(), job.Spec{Kind: catalog.JobPurge, Subject: "events"}, &job.Progress{},
				func(ctx context.Context) error { fenced <- ctx; <-ctx.Done(); return ctx.Err() })
		}()
		ctx := context.WithoutCancel(<-fenced) // as if the node did not notice
		addLetter(w)
		w.wantError(w.try(replay), "node n2 runs a purge")
		w.Isolate("n2", true)
		w.AwaitThat("the replay is admitted", func() bool { return w.try(replay) == nil })
		w.Isolate("n2", false)
		w.wantError(<-result, "counted as down")
		w.AwaitThat("n2 is back", func() bool { _, err := w.Table("n2", "events", "id"); return err == nil })
		_, err := w.Nodes["n2"].System.Propose(ctx, catalog.RestartConnector{Connector: "app"})
		w.wantError(err, "was cancelled, or runs on another node")
		w.finish()
	})
}

func TestRestartEndsTheRecordsOfANode(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		n := w.Nodes["n1"]
		left := catalog.Job{JobRun: catalog.JobRun{ID: "purge-1", Node: n.Member(), At: 1}, Kind: catalog.JobPurge}
		_, err := n.System.Commit(w.T.Context(), catalog.BeginJob{Job: left})
		w.Must(err)
		w.Kill("n1", 1)
		w.Start("n1")
		w.AwaitTables("n1")
		w.finish()
	})
}

// The leader that clears a dropped table is replaced, and its delete arrives after the table is back.
func TestLateDeleteSparesTheDeadLettersOfARecreatedTable(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		addSecondTable(w)
		n, late := w.Nodes["n1"], map[uint64][]byte{}
		clustertest.Eraser(n).WriteRows = func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
			late[tablet] = slices.Clone(entry)
			return n.Router.WriteRows(ctx, tablet, entry)
		}
		w.Must(w.try(dropAndCreate))
		if len(late) == 0 {
			t.Fatal("nothing was deleted")
		}
		for tablet, entry := range late {
			_, err := n.Router.WriteRows(w.T.Context(), tablet, entry)
			w.Must(err)
		}
		w.finish()
	})
}

// The topic's rows are copied, and it resumes at its checkpoint when it is read again.
func TestRebuildDoesNotWaitForARemovedTopic(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		removeTopicAfterCrash(w)
		w.Must(w.try(rebuild))
		w.upsert(target{"old", 0}, oldKeys, 2)
		w.Must(w.edit(false, func(d *configs.Config) { _, k := w.ours(d); k.TopicsRegex = "^(app.*|old)$" }))
		w.finish()
		if !w.mu.reached["job.pause.leave_unread"] {
			t.Error("the topic was at its cut")
		}
	})
}

func TestRebuildResumesTheConnectorsAfterItsDeadline(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		removeTopicAfterCrash(w)
		w.Wires["n1"].Set(true) // so nobody can tell that the topic is not read
		w.wantError(w.try(rebuild), "timed out")
		if j := w.job(catalog.JobRebuild); j.State != api.JobFailing || !strings.Contains(j.Reason, "connector app has not finished") {
			t.Errorf("got %+v", j)
		}
		w.AwaitRebuild("n1", "held up other writes for too long", "connector app has not finished")
		w.Wires["n1"].Set(false)
		w.finish()
	})
}

func TestRebuildWaitsForAnUnfinishedWrite(t *testing.T) {
	for _, remedy := range []string{"sent again", "cancelled"} {
		t.Run(remedy, func(t *testing.T) {
			withWorld(t, 1, func(w *world) {
				w.InterruptWrite(w.T.Context(), w.node(), w.writeTarget(), writeBody)
				w.upsert(target{"app", 0}, updatedKey, 2)
				w.edits[writtenKey] = row(writtenKey, 1)
				err := w.try(rebuild)
				w.wantError(err, "timed out before the rebuild ends")
				id := w.job(catalog.JobWrite).ID
				w.AwaitStatusText(false, fmt.Sprintf("send it again, or run nyala job cancel '%s'", id))
				result := make(chan error)
				go func() { result <- w.try(rebuild) }()
				time.Sleep(10 * time.Second)
				if remedy == "cancelled" {
					w.Must(w.cancel(id))
				} else {
					w.Must(w.post(w.T.Context(), writeBody))
				}
				w.Must(<-result)
				err = w.post(w.T.Context(), writeBody)
				if remedy == "cancelled" {
					w.wantError(err, "sequence_cancelled")
				} else {
					w.Must(err)
				}
				w.finish()
			})
		})
	}
}

// The tablets reject the rows of every owner, so the partitions restart forever.
func TestPartitionThatCannotStartIsReported(t *testing.T) {
	withWorld(t, 1, func(w *world) {
		for _, id := range w.view().TabletsHolding("events") {
			fence := store.ForgetEntry(offsets.SettingsFloor{Connector: "app", Version: 99})
			_, err := w.Nodes["n1"].Replicas.ProposeEntry(w.T.Context(), id, fence)
			w.Must(err)
		}
		w.traffic()
		w.AwaitStatusText(false, "starting to read for connector app")
	})
}

// A node that cannot be asked must not look idle.
func TestJobOfANodeThatIsDownIsUnknown(t *testing.T) {
	withWorld(t, 3, func(w *world) {
		w.Kill("n3", 1)
		if j := w.job(catalog.JobExport); j.State != api.JobUnknown || !strings.Contains(j.Reason, "n3 must be running") {
			t.Errorf("got %+v", j)
		}
	}, "connectors:", "exports: [{table: events, to: /lake/out, node: n3}]\nconnectors:")
}
