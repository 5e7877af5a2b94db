package connector

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/load"
	"nyala/store/batch"
	"nyala/store/schema"
)

// outsider is a client on a machine that does not crash.
func (c *cluster) outsider() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return c.net.Host("writer:1").Dial(ctx, addr)
		}}}
}

// posted is the response to a write.
type posted struct {
	api.Written
	Error  api.ErrorBody
	header http.Header
}

// post writes rows of the table events. header is a name and its value.
func (c *cluster) post(id, query, body string, header ...string) (out posted) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+id+":7481/api/v1/tables/events/rows?"+query,
		strings.NewReader(body))
	if len(header) > 0 {
		req.Header.Set(header[0], header[1])
	}
	res, err := c.outsider().Do(req)
	if err == nil {
		defer res.Body.Close()
		out.header, err = res.Header, json.NewDecoder(res.Body).Decode(&out)
	}
	if err != nil {
		out.Error = api.ErrorBody{Code: "no_answer", Message: err.Error()}
	}
	return out
}

// postUntilAnswered resends a request until it is accepted.
func (c *cluster) postUntilAnswered(id, query, body string) posted {
	c.t.Helper()
	for tries := 0; ; tries++ {
		got := c.post(id, query, body)
		if got.Error.Code == "" {
			return got
		}
		if tries == 20 {
			c.t.Fatalf("%s: %+v", query, got.Error)
		}
		time.Sleep(time.Second)
	}
}

// awaitTexts waits until the table has these rows, each as id|text, in any order.
func (c *cluster) awaitTexts(id string, want ...string) {
	c.t.Helper()
	slices.Sort(want)
	for tries := 0; ; tries++ {
		got, err := c.table(id, "events", "id", "text")
		if slices.Sort(got); err == nil && slices.Equal(got, want) {
			return
		}
		if tries == 120 {
			c.t.Fatalf("got %q %v, want %q", got, err, want)
		}
		time.Sleep(time.Second)
	}
}

func directRow(id int, text string) string {
	return fmt.Sprintf(`{"tenant":0,"id":%d,"text":%q,"kafka_partition":0,"kafka_offset":0}`+"\n", id, text)
}

func TestWriteRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.startAll()
		defer c.stopAll()
		body := directRow(1, "a") + directRow(2, "b") + directRow(3, "c")
		first := c.postUntilAnswered("n1", "source=s&sequence=5", body)
		if rows, _ := c.count("n1", first.Timestamp); rows != 3 ||
			first.header.Get(api.TimestampHeader) != strconv.FormatInt(first.Timestamp, 10) {
			t.Errorf("got %d rows as of the answer %+v, want 3", rows, first)
		}
		for _, k := range [][]string{ // query, body, error, header
			{"sequence=5", directRow(9, "x"), "sequence_reused"},
			{"sequence=5&op=delete", body, "sequence_reused"},
			{"sequence=4", directRow(9, "x"), "sequence_out_of_order"},
			{"op=upsert", body, `bad_request: sequence ""`},
			{"sequence=6&op=merge", body, `bad_request: op "merge"`},
			{"sequence=6", directRow(9, "x"), "from_browser", "Origin", "http://other.test"},
			{"sequence=6", directRow(9, "x") + "\n" + `{"tenant":"x"}`, `bad_row: line 3: column tenant: got "x"`},
			{"sequence=6", `{"tenant":0,"txt":1}`, `bad_row: line 1: the table has no column "txt": did you mean text?`},
			{"sequence=6&op=update", `{"tenant":0,"text":"x"}`, "bad_row: line 1: column id: got no value"},
			{"sequence=6&op=update", `{"tenant":0,"id":1,"kafka_offset":null}`, "bad_row: line 1: column kafka_offset: got null"},
			{"sequence=6&op=delete", "tenant,id\n" + strings.Repeat("0,1\n", api.WriteRowsMax+1), "too_large", "Content-Type", "text/csv"},
		} {
			got := c.post("n1", "source=s&"+k[0], k[1], k[3:]...).Error
			if !strings.HasPrefix(got.Code+": "+got.Message, k[2]) {
				t.Errorf("%s: got %+v, want %s", k[0], got, k[2])
			}
		}
		for i, k := range [][2]string{
			{"update", `{"tenant":0,"id":1,"kafka_offset":7}` + "\r\n" + `{"tenant":0,"id":2,"text":null}` + "\n" + directRow(8, "none")},
			{"insert", directRow(1, "second") + directRow(4, "d")},
			{"delete", `{"tenant":0,"id":3}` + "\n" + `{"tenant":0,"id":8}`},
		} {
			if got := c.post("n1", fmt.Sprintf("source=s&sequence=%d&op=%s", 6+i, k[0]), k[1]); got.Ignored != 1 {
				t.Errorf("%s: got %+v, want one row ignored", k[0], got)
			}
		}
		if again := c.post("n1", "source=s&sequence=5", body); again.Written != first.Written ||
			again.header.Get(api.RepeatedHeader) != "true" {
			t.Errorf("got %+v again, want %+v", again, first)
		}
		c.awaitTexts("n1", "1|a", "2|NULL", "4|d")
	})
}

var writeRounds = flag.Int("write-rounds", 6, "how many requests TestWritesSurvivePowerCuts interrupts")

// TestWritesSurvivePowerCuts cuts the power in the middle of requests. Another source then changes
// the rows that were written, which a retry that reapplied them would undo.
func TestWritesSurvivePowerCuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.entry = 2
		c.net.SetLatency(2*time.Millisecond, 6*time.Millisecond)
		c.startAll()
		defer c.stopAll()
		ids, want, halves := slices.Sorted(maps.Keys(c.nodes)), []string{}, 0
		for round := range *writeRounds {
			const rows = 60
			query, body, fix := fmt.Sprint("source=a&sequence=", round), "", ""
			for i := range rows {
				body += directRow(round*rows+i, "first")
				fix += fmt.Sprintf(`{"tenant":0,"id":%d,"text":"fixed"}`+"\n", round*rows+i)
			}
			c.awaitHealthy("n1")
			ended := make(chan posted, 1)
			go func() { ended <- c.post(ids[round%3], query, body) }()
			for n, enough := int64(0), int64(round*rows+1+c.rng.IntN(rows/3)); n < enough && len(ended) == 0; {
				n, _ = c.count("n1", 0)
			}
			cut := [][]string{ids, {ids[round%3]}}[round%2]
			for _, id := range cut {
				c.kill(id, 0.5)
			}
			<-ended
			for _, id := range cut {
				c.start(id)
			}
			other := ids[(round+1)%3]
			lacking := c.postUntilAnswered(other, fmt.Sprint("op=update&source=b&sequence=", round), fix).Ignored
			there, err := c.table(other, "events", "id", "text")
			if err != nil {
				t.Fatal(err)
			}
			if lacking > 0 && lacking < rows {
				halves++
				if got := c.post(other, fmt.Sprint("source=a&sequence=", round+1), body); got.Error.Code != "sequence_unfinished" {
					t.Fatalf("got %+v for the next request, want a rejection", got)
				}
			}
			for i := range rows {
				row := fmt.Sprint(round*rows+i, "|fixed")
				if !slices.Contains(there, row) {
					row = fmt.Sprint(round*rows+i, "|first")
				}
				want = append(want, row)
			}
			c.postUntilAnswered(other, query, body)
			c.awaitTexts(ids[round%3], want...)
		}
		if t.Logf("%d requests were cut half way", halves); halves == 0 {
			t.Error("want one at least")
		}
	})
}

// TestDirectWritesWithSleepExportAndVerify: directly written tablets sleep, are exported and
// verified, and their connector's settings change.
func TestDirectWritesWithSleepExportAndVerify(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, rangedConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.sleep = 20 * time.Second
		c.startAll()
		defer c.stopAll()
		now := time.Now()
		old := fmt.Sprintf(`{"at":%d,"id":1,`, now.AddDate(0, 0, -5).UnixMilli())
		body := old + `"text":"a","kafka_partition":0,"kafka_offset":0}`
		first := c.postUntilAnswered("n1", "source=s&sequence=1", body)
		if got := c.post("n1", "source=s&sequence=2&timestamp_unit=us", body); !strings.Contains(got.Error.Message,
			"line 1: column at: got 1970") {
			t.Errorf("got %+v for a time in another unit", got)
		}
		c.awaitAsleep(1, 2)
		again := c.post("n2", "source=s&sequence=1", body)
		if asleep, _ := c.asleep("n2"); again.Written != first.Written || asleep != 1 {
			t.Errorf("got %+v with %d tablets asleep, want %+v with 1", again, asleep, first)
		}
		c.postUntilAnswered("n3", "source=s&sequence=2&op=update", old+`"kafka_offset":9}`)
		c.send(0, fmt.Sprintf(`{"at":%d,"id":2,"text":"b"}`, now.UnixMilli()))
		c.awaitRead("n1", 0, 1)
		if s, err := c.nodes["n1"].routes.Snapshots.Snapshot(t.Context(), "events", 0); err != nil || len(s.Sources) != 1 {
			t.Errorf("got the export %+v %v, want Kafka's partition as its only source", s, err)
		}
		c.changeTo(naming(c.config, "other"), 2)
		c.awaitTexts("n1", "1|a", "2|b")
		if v, err := c.verify("n1", "events"); err != nil || !v.result.Exact || v.result.ByHand != 1 {
			t.Fatalf("verify: %+v %v, want one directly written row", v, err)
		}
		c.write("n1", "events", batch.Delete, schema.Value{Int: now.UnixMilli() * 1000}, schema.Value{Int: 2}, schema.Null, schema.Null,
			schema.Null)
		if v, err := c.verify("n1", "events"); err != nil || v.result.Kinds[api.MissingRow] != 1 {
			t.Fatalf("verify: %+v %v, want a missing row: no direct write deleted one", v, err)
		}
	})
}

func TestLoadResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.flush.Bytes = 64 << 20
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		const rows = 100
		text := "Tenant;ID;Text;Kafka Partition;kafka_offset\r\n"
		for i := range rows {
			text += fmt.Sprintf("0;%d;\"%s\r\n\";0;0\r\n", i, strings.Repeat("x", 45_000))
		}
		run := func(text string, again, interrupt bool) (load.Result, error) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			l, err := load.New(ctx, load.Options{
				Table: "events", Again: again,
				Connect: func(context.Context) (*api.Client, error) {
					return &api.Client{Server: "n1:7481", HTTP: c.outsider()}, nil
				},
				Progress: func(_, of int64) {
					if interrupt && of > 0 {
						cancel()
					}
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			return l.Load(ctx, io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))))
		}
		there := func() int64 {
			n, _ := c.count("n1", 0)
			return n
		}
		if _, err := run(text+"0;x;;0;0", false, false); err == nil || !strings.HasPrefix(err.Error(), `line 202: column id: got "x"`) ||
			there() != 0 {
			t.Fatalf("a bad last row: got %v and %d rows", err, there())
		}
		if r, err := run(text, false, true); err == nil || !r.Begun || there() == 0 {
			t.Fatalf("interrupted: got %+v %v", r, err)
		}
		part := there()
		c.postUntilAnswered("n1", "source=s&sequence=1&op=delete", `{"tenant":0,"id":0}`)
		for i, want := range [][2]int64{{part, rows - 1}, {rows, rows - 1}, {0, rows}} {
			if r, err := run(text, i == 2, false); err != nil || r.Rows != rows || r.Before != want[0] || there() != want[1] {
				t.Errorf("run %d: got %+v %v and %d rows, want %d before and %d rows", i, r, err, there(), want[0], want[1])
			}
		}
	})
}
