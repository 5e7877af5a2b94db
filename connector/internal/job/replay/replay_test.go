package replay_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/job/replay"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/store/batch"
	"nyala/store/schema"
)

// mixedEvent returns a valid record, except for every fifth.
func mixedEvent(at int) string {
	if at%5 == 4 {
		return fmt.Sprintf(`{"tenant":"none","id":%d}`, at)
	}
	return clustertest.GoodEvent(at)
}

func TestReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.StartAll()
		c.AwaitTables("n1")
		c.WriteDeadLetters("n1", 0, 100, mixedEvent)
		dry, err := c.ReplayOn("n1", replay.Request{Dry: true})
		if err != nil || dry.Letters != 100 || dry.Replayed != 80 || len(dry.Sample) != 100 || len(dry.Refused) != 1 {
			t.Errorf("dry run: got %+v, %v", dry, err)
		}
		if rows, err := c.Table("n1", schema.ReplaysTable); err != nil || len(rows) > 0 {
			t.Errorf("a dry run wrote %q, %v", rows, err)
		}
		got, err := c.ReplayOn("n1", replay.Request{Where: []string{"offset >= 10", "offset < 30"}})
		if err != nil || got.Letters != 20 || got.Replayed != 16 || got.Refused[0].Letters != 4 || got.Refused[0].Code != "bad_type" {
			t.Errorf("part: got %+v, %v", got, err)
		}
		if got, err = c.ReplayOn("n1", replay.Request{Limit: 5}); err != nil || got.Letters != 5 || got.Replayed != 4 {
			t.Errorf("limited: got %+v, %v", got, err)
		}
		if got, err = c.ReplayOn("n1", replay.Request{}); err != nil || got.Letters != 80 || got.Replayed != 60 {
			t.Errorf("rest: got %+v, %v", got, err)
		}
		if got, err = c.ReplayOn("n1", replay.Request{}); err != nil || got.Letters != 20 || got.Replayed != 0 || got.Finished != 0 {
			t.Errorf("again: got %+v, %v", got, err)
		}
		rows, err := c.Table("n1", "events")
		if err != nil || len(rows) != 80 || rows[0] != "0|0|letter 0|0|0" {
			t.Errorf("got %d rows, %q, %v", len(rows), rows[:1], err)
		}
		marks, err := c.Table("n1", schema.ReplaysTable, "offset", "operation", "note", "sequence", "connector", "topic", "table")
		if err != nil || len(marks) != 80 || marks[0] != "0|upsert|NULL|0|app|app|events" {
			t.Errorf("got %d marks, %q, %v", len(marks), marks[:1], err)
		}
		c.StopAll()
	})
}

// A step must not wait for memory that only its own end can free.
func TestReplayWithLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Flush.Memory = 1 << 20
		c.StartAll()
		c.AwaitTables("n1")
		c.WriteDeadLetters("n1", 0, 30, func(at int) string { return clustertest.GoodEvent(at) + strings.Repeat(" ", 50<<10) })
		if got, err := c.ReplayOn("n1", replay.Request{}); err != nil || got.Replayed != 30 {
			t.Errorf("got %+v, %v", got, err)
		}
		c.StopAll()
	})
}

// replaySeeds is small, since each seed has four power cuts; -replay.seeds runs more.
var (
	replaySeeds = flag.Int("replay.seeds", 10, "seeds of TestReplayInterrupted")
	replaySeed  = flag.Int("replay.seed", 0, "the first of them")
)

// TestReplayInterrupted repeatedly replays from two nodes at once, interrupted at random steps,
// while nodes lose power. In between, replayed rows are overwritten, so a dead letter that was
// applied twice would bring the old value back.
func TestReplayInterrupted(t *testing.T) {
	if testing.Short() {
		t.Skip("plays ten seeds")
	}
	t.Parallel()
	var mu sync.Mutex
	all := map[string]int{}
	for seed := *replaySeed; seed < *replaySeed+*replaySeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				i := &replayTest{t: t, rng: rand.New(rand.NewPCG(uint64(seed), 9)), steps: map[string]int{}, newer: map[string]bool{}}
				i.run(uint64(seed))
				mu.Lock()
				defer mu.Unlock()
				for step, n := range i.steps {
					all[step] += n
				}
			})
		})
	}
	for _, step := range []string{"judged", "claimed", "entry", "put", "marked"} {
		if *replaySeeds >= 10 && all[step] == 0 {
			t.Errorf("no replay was interrupted after %q: %v", step, all)
		}
	}
	t.Logf("interrupted after %v", all)
}

type replayTest struct {
	t     *testing.T
	c     *clustertest.Cluster
	newer map[string]bool // ids of rows that were overwritten

	sync.Mutex
	rng   *rand.Rand
	calm  bool
	steps map[string]int // at which replays were interrupted
}

// lastOf is, for each step, the n for a 1-in-n chance of interrupting the replay there. There are
// many entries before a dead letter is marked.
var lastOf = map[string]int{"judged": 12, "claimed": 12, "entry": 40, "put": 8, "marked": 3}

// after delays each step so that others can proceed, and interrupts some replays.
func (i *replayTest) after(ctx context.Context, step string) error {
	i.Lock()
	pause, end, calm := time.Duration(i.rng.IntN(500))*time.Millisecond, i.rng.IntN(lastOf[step]) == 0, i.calm
	i.Unlock()
	if calm {
		return nil
	}
	wait.Sleep(ctx, pause)
	if end && ctx.Err() == nil {
		i.Lock()
		i.steps[step]++
		i.Unlock()
		return clustertest.Interrupt(ctx)
	}
	return ctx.Err()
}

const replayedLetters = 300

func (i *replayTest) run(seed uint64) {
	i.c = clustertest.New(i.t, 3, 3, seed)
	c := i.c
	c.Replays = replay.Breaks{Letters: 60, EntryRows: 11, After: i.after}
	c.StartAll()
	c.AwaitTables("n1")
	c.WriteDeadLetters("n1", 0, replayedLetters, mixedEvent)
	for range 4 {
		i.round()
	}
	i.Lock()
	i.calm = true
	i.Unlock()
	for _, id := range []string{"n3", "n1"} {
		if got, err := c.ReplayOn(id, replay.Request{}); err != nil || id == "n1" && (got.Replayed != 0 || got.Finished != 0) {
			i.t.Fatalf("the last replay on %s: got %+v, %v", id, got, err)
		}
	}
	i.check()
	c.StopAll()
}

// round is two replays at once, and a power cut in the middle of them.
func (i *replayTest) round() {
	c := i.c
	var wg sync.WaitGroup
	for _, id := range []string{"n1", "n2"} {
		n := c.Nodes[id]
		wg.Go(func() {
			for range 3 {
				_, _ = c.ReplayOf(n, replay.Request{})
			}
		})
	}
	i.overwriteFor("n3", 1+c.Rand.IntN(10))
	victim := []string{"n1", "n2", "n3"}[c.Rand.IntN(3)]
	c.Kill(victim, c.Rand.Float64())
	i.overwriteFor("n"+string(victim[1]%3+'1'), 1+c.Rand.IntN(5))
	wg.Wait()
	c.Start(victim)
	c.AwaitTables("n1")
	c.AwaitTables("n2")
	c.AwaitTables("n3")
}

func (i *replayTest) overwriteFor(id string, times int) {
	i.t.Helper()
	for range times {
		time.Sleep(time.Duration(i.c.Rand.IntN(500)) * time.Millisecond)
		i.overwrite(id)
	}
}

// overwrite overwrites some rows of replayed dead letters.
func (i *replayTest) overwrite(id string) {
	i.t.Helper()
	old := i.texts(id)
	n := i.c.Nodes[id]
	l, err := n.Router.Layout("events")
	if err != nil {
		i.t.Fatal(err)
	}
	rows := ingest.SystemRows(l.Schema)
	for at := range replayedLetters {
		name := fmt.Sprint(at)
		if strings.HasPrefix(old[name], "letter") && i.c.Rand.IntN(3) == 0 {
			i.newer[name] = true
			for k, v := range []schema.Value{{Int: int64(at % 3)}, {Int: int64(at)}, {Bytes: []byte("newer")}, {}, {}} {
				rows.Columns[k].AppendValue(v)
			}
		}
	}
	if rows.Rows() == 0 {
		return
	}
	w := ingest.TableWriter{Router: n.Router, Write: n.Router.WriteRows}
	if err := w.WriteRows(context.Background(), "events", rows, batch.Upsert); err != nil {
		i.t.Fatal(err)
	}
}

// texts returns each row's text by id, as soon as a node responds.
func (i *replayTest) texts(id string) map[string]string {
	i.t.Helper()
	var rows []string
	var err error
	for range 100 {
		if rows, err = i.c.Table(id, "events", "id", "text"); err == nil {
			break
		}
	}
	if err != nil {
		i.t.Fatal(err)
	}
	out := map[string]string{}
	for _, r := range rows {
		name, text, _ := strings.Cut(r, "|")
		out[name] = text
	}
	return out
}

func (i *replayTest) check() {
	i.t.Helper()
	rows, want := i.texts("n2"), 0
	for at := range replayedLetters {
		text, name := "letter "+fmt.Sprint(at), fmt.Sprint(at)
		if i.newer[name] {
			text = "newer"
		}
		if at%5 == 4 {
			text = ""
		} else {
			want++
		}
		if rows[name] != text {
			i.t.Errorf("row %d: got %q, want %q", at, rows[name], text)
		}
	}
	marks, err := i.c.Table("n2", schema.ReplaysTable, "offset", "row", "replayed")
	if err != nil || len(marks) != want {
		i.t.Fatalf("got %d marks, %v, want %d", len(marks), err, want)
	}
	for _, m := range marks {
		if cells := strings.Split(m, "|"); cells[1] == "NULL" || cells[2] == "NULL" {
			i.t.Errorf("dead letter %s is not marked, or has lost its row", cells[0])
		}
	}
}
