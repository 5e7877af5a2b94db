package perf

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/tools/broker"
)

// kafkaWithOrders starts a broker with the topic orders, which must be its only topic at the end.
func kafkaWithOrders(t *testing.T) []string {
	t.Helper()
	b, err := broker.Start(broker.Options{Topics: []string{"orders"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		defer b.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addresses()...))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		topics, err := kadm.NewClient(client).ListTopics(context.Background())
		if err != nil || !slices.Equal(topics.Names(), []string{"orders"}) || b.End("orders", 0) != 0 {
			t.Errorf("got the topics %v, %d orders and %v, want only the empty topic orders", topics.Names(), b.End("orders", 0), err)
		}
	})
	return b.Addresses()
}

// TestShapes runs node processes, and checks the figures and that the topics are deleted.
func TestShapes(t *testing.T) {
	skipUnlessMeasuring(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args, figures string
		binaries      int
		rows          float64
	}{
		{"--events 5000 --tablets 1 --replicas 3", "first_row_seconds committed_per_second events_per_second", 1, 5000},
		{"--shape wide --events 300 --tablets 1 --replicas 1", "events_per_second", 2, 300},
		{"--shape backfill --days 2 --events 300 --tablets 1 --replicas 1", "committed_seconds", 1, 300},
		{"--shape steady --rate 400 --freshness 100ms --partitions 2 --tablets 1 --replicas 1",
			"produced_per_second freshness_mean_ms", 1, 42},
		{"--shape tables --tables 2 --idle 50ms --freshness 100ms --replicas 1",
			"healthy_seconds freshness_mean_ms freshness_p99_ms", 1, 42},
	} {
		t.Run(c.args, func(t *testing.T) {
			t.Parallel()
			r := perf(t, append([]string{"ingest", "--brokers", kafkaWithOrders(t)[0], "--binary",
				strings.Join(slices.Repeat([]string{self}, c.binaries), ",")}, strings.Fields(c.args)...)...)
			binaries, _ := r["binaries"].([]any)
			if len(binaries) != c.binaries {
				t.Fatalf("got %v, want %d binaries", r, c.binaries)
			}
			for _, b := range binaries {
				median, _ := at(t, b.(map[string]any), "median").(map[string]any)
				above0(t, median, strings.Fields(c.figures)...)
				equal(t, median, map[string]float64{"rows": c.rows})
			}
		})
	}
}

func TestExistingTopicIsLeftAlone(t *testing.T) {
	err := withTopics(t.Context(), kafkaWithOrders(t), []string{"new", "orders"}, 1, 0, func(*kgo.Client) error {
		return errors.New("the run started")
	})
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		t.Errorf("got %v, want that the topic exists", err)
	}
}

func TestTopicsAreDeletedAfterInterrupt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := withTopics(ctx, kafkaWithOrders(t), []string{"new"}, 1, 0, func(client *kgo.Client) error {
		return produceAll(ctx, client, 1e9, func(int64) *kgo.Record {
			cancel()
			return &kgo.Record{Topic: "new"}
		})
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the interrupt", err)
	}
}

func TestEveryIngestFlagHasAShape(t *testing.T) {
	known := slices.Clone(commonFlags)
	for _, names := range flagsOfShape {
		known = append(known, names...)
	}
	ingestCommand().Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(known, f.Name) {
			t.Errorf("--%s is rejected for every shape: add it to flagsOfShape", f.Name)
		}
	})
}

func TestShapeValues(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	wide, backfill := (&options{shape: shapeWide}).values(now), (&options{shape: shapeBackfill, days: 5}).values(now)
	names, days := map[string]bool{}, map[int64]bool{}
	for range 200 {
		var w, b map[string]any
		if err := errors.Join(json.Unmarshal(wide(), &w), json.Unmarshal(backfill(), &b)); err != nil || len(w) != 3+wideFilled {
			t.Fatalf("got %v and %d fields, want %d", err, len(w), 3+wideFilled)
		}
		for name := range w {
			names[name] = true
		}
		days[(now.UnixMicro()-int64(b["event_time"].(float64)))/(24*time.Hour).Microseconds()] = true
	}
	if len(names) != 3+wideColumns || len(days) != 5 || !days[0] || !days[4] {
		t.Errorf("got %d field names and the days %v, want %d and 0 to 4", len(names), days, 3+wideColumns)
	}
}

func TestFreshnessHistogram(t *testing.T) {
	of := func(sum float64, counts ...int) *histogram {
		h := &histogram{upTo: map[float64]float64{}}
		for _, connector := range []string{"a", "b"} {
			h.add(fmt.Sprintf(`nyala_ingest_freshness_seconds_sum{connector=%q} %g`, connector, sum))
			h.add(fmt.Sprintf(`nyala_ingest_freshness_seconds_count{connector=%q} %d`, connector, counts[3]))
			for i, bound := range []string{"0.016", "0.032", "8.192", "+Inf"} {
				h.add(fmt.Sprintf(`nyala_ingest_freshness_seconds_bucket{connector=%q,le=%q} %d`, connector, bound, counts[i]))
			}
		}
		return h
	}
	if mean, p99 := of(42, 90, 100, 110, 110).since(of(40, 0, 0, 10, 10)); mean != 20 || p99 != 32 {
		t.Errorf("got a mean of %g and a p99 of %g, want 20 and 32", mean, p99)
	}
}

func TestShapeReportComparesMedians(t *testing.T) {
	r := &shapeReport{Shape: shapeWide, Binaries: []*binaryRuns{{Binary: "old"}, {Binary: "new"}}}
	var order []string
	cpu := []float64{50, 10, 90, 25, 40, 20}
	if err := r.inTurn(3, &progress{}, func(binary string) (figures, error) {
		order = append(order, binary)
		return figures{"cpu_us_per_event": cpu[len(order)-1]}, nil
	}); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := r.write(&out); err != nil || !strings.Contains(out.String(), "20 (0.40x)") || order[1] != "new" || order[2] != "old" {
		t.Errorf("got %v, the order %v and\n%s", err, order, &out)
	}
}
