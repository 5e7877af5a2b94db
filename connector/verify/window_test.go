package verify_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store/batch"
)

func since(c *clustertest.Cluster, id, window string) *clustertest.Verification {
	c.T.Helper()
	v, err := c.VerifySince(context.Background(), id, "events", window)
	c.Must(err)
	return v
}

func event(id int, text string) string {
	return fmt.Sprintf(`{"tenant":%d,"id":%d,"text":%q}`, id%7, id, text)
}

func TestWindowReadsLittleAndFindsDifferences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 2, 1, 1)
		c.StartAll()
		c.Produce(0, 6000)
		c.Send(0, "old and bad")
		c.Await("n1", 6000)
		time.Sleep(time.Minute)
		c.Produce(6000, 6100)
		c.Send(0, "new and bad")
		c.Await("n1", 6100)
		time.Sleep(2 * time.Second)
		r := since(c, "n2", "30s").Result
		if !r.Exact || r.Complete || r.Rows != 100 || r.Records != 101 || r.DeadLetters != 1 || r.NotCheckable != 0 ||
			r.Window.Earlier != 6001 || r.Window.Searched != 0 {
			t.Errorf("result %s", clustertest.JSON(r))
		}
		for _, id := range []int64{5, 6005} {
			partition, offset := where(c, "n1", id)
			c.WriteRow("n1", "events", batch.Upsert, eventAt(id, "forged", partition, offset)...)
		}
		c.WriteRow("n1", "events", batch.Delete, eventAt(6006, "", 0, 0)...)
		c.WriteRow("n1", "events", batch.Insert, eventAt(9000, "of nobody", 1, 7)...)
		if got, want := since(c, "n2", "30s").List(), since(c, "n1", "").List(); len(got) != 4 || !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		for _, bad := range []string{"soon", "5", " ", "2999-01-01"} {
			if _, err := c.VerifySince(context.Background(), "n1", "events", bad); err == nil || !strings.Contains(err.Error(), "since") {
				t.Errorf("since %q: %v", bad, err)
			}
		}
		c.StopAll()
	})
}

// TestWindowAfterEarlierRecords has a row that is written in the window from a record before it, and a
// record for an older row.
func TestWindowAfterEarlierRecords(t *testing.T) {
	for mode, older := range map[string]int64{"upsert": 0, "insert": 1, "merge": 1} {
		synctest.Test(t, func(t *testing.T) {
			config := strings.Replace(clustertest.Config, "format: json\n", "format: json\n    write: "+mode+"\n", 1)
			c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
			c.StartAll()
			c.Produce(0, 3000)
			c.AwaitRead("n1", 0, 3000)
			c.Kill("n1", 1)
			c.Send(0, event(5000, "late"))
			time.Sleep(time.Minute)
			start := time.Now().Format(time.RFC3339Nano)
			c.Send(0, `{"tenant":1,"id":1}`, `{"tenant":1,"id":1}`, event(5001, "new"))
			c.Start("n1")
			c.AwaitRead("n1", 0, 3004)
			r := since(c, "n1", start).Result
			if !r.Exact || r.Records != 3 || r.Rows != 3 || r.NotCheckable != 0 || r.Window.OlderValues != older ||
				r.Window.Searched != 1024 {
				t.Errorf("%s: %s", mode, clustertest.JSON(r))
			}
			c.StopAll()
		})
	}
}

// TestWindowFindsALostUpdate has a row that is older than the window, and than its last record.
func TestWindowFindsALostUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Send(0, event(1, "old"))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.ListenAddrs()...), kgo.Dialer(c.KafkaNetwork.DialContext),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		c.Must(err)
		ahead := &kgo.Record{Topic: "app", Value: []byte(event(1, "new")), Timestamp: time.Now().Add(time.Minute)}
		c.Must(client.ProduceSync(context.Background(), ahead).FirstErr())
		client.Close()
		c.AwaitRead("n1", 0, 2)
		c.WriteRow("n1", "events", batch.Upsert, eventAt(1, "old", 0, 0)...)
		time.Sleep(time.Minute)
		if got := since(c, "n1", "30s").List(); !slices.Equal(got, []string{"other row tenant=1, id=1 at app/0/1 text,kafka_offset"}) {
			t.Errorf("got %q", got)
		}
		c.StopAll()
	})
}

func TestVerifyChecksSpaceFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.Produce(0, 12000)
		c.Await("n1", 12000)
		time.Sleep(10 * time.Second)
		c.LeaveFree("n1", 500<<10)
		_, err := c.Verify("n1", "events")
		if remote, ok := errors.AsType[*api.RemoteError](err); !ok || remote.Code != "no_space" ||
			!strings.Contains(remote.Message, "needs about 1.1 MiB") {
			t.Errorf("got %v", err)
		}
		since(c, "n1", "5s")
		c.StopAll()
	})
}

func TestVerificationIsListedAsAJob(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Produce(0, 10)
		c.AwaitHealthy("n1")
		c.Await("n1", 10)
		c.Wires["n1"].Set(true) // so that it waits for Kafka
		var running sync.WaitGroup
		running.Go(func() { _, _ = c.Verify("n1", "events") })
		time.Sleep(100 * time.Millisecond)
		var jobs []api.Job
		c.Must(c.CallNode("n1", http.MethodGet, "/api/v1/jobs", nil, &jobs))
		if len(jobs) != 1 || jobs[0].Kind != "verify" || jobs[0].Cancellation != "" {
			t.Fatalf("got %+v", jobs)
		}
		_, err := c.AsAdmin("n1", true).Do(t.Context(), http.MethodPost, "/api/v1/jobs/cancel", url.Values{"job": {jobs[0].ID}}, nil)
		clustertest.WantRemote(t, err, "job_required", "interrupt the command")
		running.Wait()
		if left := c.Nodes["n1"].Runner.Report(); slices.ContainsFunc(left, func(j api.Job) bool { return j.Kind == "verify" }) {
			t.Errorf("got %+v afterwards", left)
		}
	})
}
