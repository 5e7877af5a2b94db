package ingest

import (
	"fmt"
	"io"
	"log/slog"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/offsets"
	"nyala/store/schema"
)

func TestSettingsVersionAt(t *testing.T) {
	s, other := offsets.Source{Connector: "app", Partition: 1}, offsets.Source{Connector: "app", Partition: 2}
	d := &SettingsVersions{Version: 4, Each: []SettingsVersion{{}, {From: map[offsets.Source]int64{s: 10}},
		{From: map[offsets.Source]int64{s: 10}}, {From: map[offsets.Source]int64{s: 15}}}}
	forgotten := &SettingsVersions{Version: 4, Each: d.Each[3:]}
	for _, c := range []struct {
		d      *SettingsVersions
		source offsets.Source
		offset int64
		at     int
		until  int64
	}{
		{d, s, 0, 0, 10}, {d, s, 9, 0, 10}, {d, s, 10, 2, 15}, {d, s, 14, 2, 15}, {d, s, 15, 3, math.MaxInt64},
		{d, other, 0, 3, math.MaxInt64},
		{forgotten, s, 14, -1, 15}, {forgotten, s, 15, 0, math.MaxInt64}, {forgotten, other, 0, 0, math.MaxInt64},
	} {
		if at, until := c.d.at(c.source, c.offset); at != c.at || until != c.until {
			t.Errorf("%s at %d: got %d until %d, want %d until %d", c.source, c.offset, at, until, c.at, c.until)
		}
	}
}

// present holds the settings versions that a test's connectors see.
type present struct {
	mu       sync.Mutex
	d        *SettingsVersions
	changing bool
}

func (p *present) get() (*SettingsVersions, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changing {
		return nil, ErrSettingsChanging
	}
	return p.d, nil
}

func (p *present) set(d *SettingsVersions, changing bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.d, p.changing = d, changing
}

// fence tells every tablet to reject what a connector decided under older versions.
func (w *world) fence(f offsets.SettingsFloor) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.mu.tablets {
		t.ledger.RaiseFloor(f)
	}
}

// oddRecords returns records with a field that maps to no column.
func oddRecords(from, n int) (records []*kgo.Record) {
	for i := range n {
		id := strconv.Itoa(from + i)
		records = append(records, &kgo.Record{Topic: "app", Value: []byte(`{"tenant":0,"id":` + id + `,"text":"t` + id + `","more":1}`)})
	}
	return records
}

// TestSettingsChange checks that owners wait during a settings change and that in-flight entries
// are rejected. Afterwards each record is decided by the settings at its offset, even if one run of
// records spans both.
func TestSettingsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		settings := Settings{Options: decode.Options{Add: map[string]string{"part": "partition", "off": "offset"}}}
		strict := settings
		strict.RefuseUnknownFields = true
		p := &present{}
		p.set(&SettingsVersions{Version: 1, Each: []SettingsVersion{{Settings: settings}}}, false)
		n := w.connector(func(o *setup) { o.SettingsVersions = p.get })
		w.produceRecords(oddRecords(0, 100)...)
		w.awaitRows(100)
		source := offsets.Source{Connector: "app", Topic: w.cluster.TopicInfo("app").TopicID}

		w.fence(offsets.SettingsFloor{Connector: "app", Version: 2})
		w.produceRecords(oddRecords(100, 20)...) // decided by a node that has not seen the change yet
		time.Sleep(10 * time.Second)
		if rows := len(w.rows("events")); rows != 100 {
			t.Errorf("%d rows after the fence, want 100", rows)
		}
		p.set(nil, true)
		w.produceRecords(oddRecords(120, 80)...)
		time.Sleep(10 * time.Second)
		if rows, letters := len(w.rows("events")), len(w.rows(schema.DeadLettersTable)); rows != 100 || letters != 0 {
			t.Errorf("%d rows and %d dead letters during the change, want 100 and 0", rows, letters)
		}
		p.set(&SettingsVersions{Version: 2, Each: []SettingsVersion{{Settings: settings},
			{Settings: strict, From: map[offsets.Source]int64{source: 150}}}}, false)
		w.checkpointed(map[int32]int64{0: 200})
		want := ids(200)
		for i := 150; i < 200; i++ {
			want[i] = -1
		}
		w.exactlyOnce(map[int32][]int{0: want})
		if letters := len(w.rows(schema.DeadLettersTable)); letters != 50 {
			t.Errorf("%d dead letters, want 50", letters)
		}
		if r := fmt.Sprint(n.Status().Reason); r != "" {
			t.Errorf("reason %q is left", r)
		}
	})
}

// countWarnings makes the connectors that are started afterwards count their warnings.
func (w *world) countWarnings() *atomic.Int32 {
	var count atomic.Int32
	note := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.LevelKey {
			count.Add(1)
		}
		return a
	}
	w.logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: note}))
	return &count
}

func TestSettingsChangeWarnsOnlyIfTheNodeStaysBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		warnings := w.countWarnings()
		settings := Settings{Options: decode.Options{Add: map[string]string{"part": "partition", "off": "offset"}}}
		p := &present{}
		learn := func(version uint32) {
			p.set(&SettingsVersions{Version: version, Each: []SettingsVersion{{Settings: settings}}}, false)
		}
		learn(1)
		w.connector(func(o *setup) { o.SettingsVersions = p.get })
		w.produceRecords(oddRecords(0, 10)...)
		w.awaitRows(10)

		// The node learns of a change before the tablets reject anything.
		learn(2)
		w.produceRecords(oddRecords(10, 10)...)
		w.awaitRows(20)
		if warnings.Load() != 0 {
			t.Error("a restart for new settings logged a warning")
		}

		// The node learns of each further change only some time after the tablets.
		for i, delay := range []time.Duration{quietFor / 2, quietFor / 2, quietFor / 2, 2 * quietFor} {
			version := uint32(3 + i)
			w.fence(offsets.SettingsFloor{Connector: "app", Version: version})
			w.produceRecords(oddRecords(20+10*i, 10)...)
			time.Sleep(delay)
			learn(version)
			w.awaitRows(30 + 10*i)
			if got := warnings.Swap(0); (got > 0) != (delay > quietFor) {
				t.Errorf("got %d warnings from a node that was %s behind", got, delay)
			}
		}
	})
}

// A new tablet has no leader at first, and its election takes seconds on a busy machine.
func TestFailingWriteWarnsOnlyIfItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		warnings := w.countWarnings()
		var fault atomic.Uint32
		w.mu.write = func(uint64, int) writeFault { return writeFault(fault.Load()) }
		w.connector()

		for i, outage := range []time.Duration{quietFor / 2, 2 * quietFor} {
			fault.Store(uint32(writeFails))
			w.produceRecords(oddRecords(10*i, 10)...)
			time.Sleep(outage)
			fault.Store(uint32(writeWorks))
			w.awaitRows(10 + 10*i)
			if got := warnings.Swap(0); (got > 0) != (outage > quietFor) {
				t.Errorf("got %d warnings while writes failed for %s", got, outage)
			}
		}
	})
}
