package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// tabletHistory simulates a tablet with flushes of one size, which are compacted as soon as they
// are due.
type tabletHistory struct {
	flushMiB int
	flushes  int
	keysMiB  int // total size with one row per key; 0 means that all keys are new and increase with time
	smaller  int // scales all file sizes by 1/2^smaller

	rng     *rand.Rand
	disks   []*diskRowSet
	next    uint64
	written int64 // MiB written by compactions
	files   int   // maximum
	height  int
}

const rowsPerMiB = 64 // enough rows to compute shares of dead rows

func (l *tabletHistory) add(mib int, lo, hi int64) {
	l.next++
	l.disks = append(l.disks, &diskRowSet{
		added:  added{id: l.next, rows: uint64(mib * rowsPerMiB), parquet: file{size: int64(mib) << (20 - l.smaller)}},
		ranges: keyRanges{{lo: lo, hi: hi}},
	})
}

func (l *tabletHistory) run() {
	l.rng = rand.New(rand.NewPCG(1, 2))
	for i := range l.flushes {
		lo, hi := int64(i)*1000, int64(i)*1000+1500 // some rows come late
		if l.keysMiB > 0 {
			lo, hi = 0, 1_000_000
			for range l.flushMiB * rowsPerMiB { // each overwritten key deletes a row
				if at := l.rng.IntN(l.keysMiB * rowsPerMiB); at < l.living() {
					l.deleteRow(at)
				}
			}
		}
		l.add(l.flushMiB, lo, hi)
		for {
			picked := pickCompaction(l.disks, 2, false)
			if picked == nil {
				break
			}
			l.compact(picked)
		}
		l.files = max(l.files, len(l.disks))
		l.height = max(l.height, l.overlap())
	}
}

func (l *tabletHistory) living() (n int) {
	for _, d := range l.disks {
		n += int(d.rows) - int(d.deletions.count.Load())
	}
	return n
}

// deleteRow deletes the live row with number at.
func (l *tabletHistory) deleteRow(at int) {
	for _, d := range l.disks {
		n := int(d.rows) - int(d.deletions.count.Load())
		if at >= n {
			at -= n
			continue
		}
		for row := uint32(l.rng.IntN(int(d.rows))); ; row = (row + 1) % uint32(d.rows) {
			if d.deletions.set(row, 1) {
				return
			}
		}
	}
}

func (l *tabletHistory) compact(picked []*diskRowSet) {
	rows, lo, hi := 0, picked[0].ranges[0].lo, picked[0].ranges[0].hi
	for _, d := range picked {
		rows += int(d.rows) - int(d.deletions.count.Load())
		lo, hi = min(lo, d.ranges[0].lo), max(hi, d.ranges[0].hi)
	}
	l.disks = slices.DeleteFunc(l.disks, func(d *diskRowSet) bool { return slices.Contains(picked, d) })
	if mib := rows / rowsPerMiB; mib > 0 {
		l.add(mib, lo, hi)
		l.written += int64(mib)
	}
}

// overlap returns the maximum number of rowsets whose ranges contain the same key.
func (l *tabletHistory) overlap() (most int) {
	for _, d := range l.disks {
		n := 0
		for _, o := range l.disks {
			if o.ranges[0].lo <= d.ranges[0].lo && d.ranges[0].lo < o.ranges[0].hi {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// TestCompactionPolicy pins a tablet's file count, height and write amplification.
func TestCompactionPolicy(t *testing.T) {
	for name, c := range map[string]struct {
		history       tabletHistory
		files, height int
		again         float64
		space         float64 // MiB at the end
	}{
		"times, a large flush":     {tabletHistory{flushMiB: 30, flushes: 700}, 100, 2, 1.1, 21_000},
		"times, a trickle":         {tabletHistory{flushMiB: 1, flushes: 4000}, 30, 2, 3, 4000},
		"times, a day of 8 KiB":    {tabletHistory{flushMiB: 1, flushes: 720, smaller: 7}, 10, 2, 5, 720},
		"few rows, 20 times":       {tabletHistory{flushMiB: 3, flushes: 720, keysMiB: 108, smaller: 9}, 10, 10, 4, 172},
		"random keys, 2.5 GiB":     {tabletHistory{flushMiB: 30, flushes: 1500, keysMiB: 2500}, 25, 25, 4, 4200},
		"one day's rows, 20 times": {tabletHistory{flushMiB: 10, flushes: 2000, keysMiB: 1000}, 25, 25, 4, 1700},
	} {
		l := c.history
		l.run()
		space := int64(0)
		for _, d := range l.disks {
			space += d.parquet.size >> (20 - l.smaller)
		}
		again := float64(l.written) / float64(l.flushMiB*l.flushes)
		got := fmt.Sprintf("%d files, height %d, written again %.1f times, %d MiB", l.files, l.height, again, space)
		t.Log(name, got)
		if l.files > c.files || l.height > c.height || again > c.again || float64(space) > c.space {
			t.Errorf("%s: got %s, want at most %d, %d, %.1f, %.0f", name, got, c.files, c.height, c.again, c.space)
		}
	}
}

// A tablet reports that compaction is behind, and why, as soon as it has too many old small files.
func TestCompactionBehind(t *testing.T) {
	fsys := vfs.NewMem()
	s := newSingle(t, fsys)
	want := func(when, text string) {
		t.Helper()
		if got := s.Status().Behind; text == "" && got != "" || !strings.Contains(got, text) {
			t.Errorf("%s: got %q, want %q", when, got, text)
		}
	}
	now := time.Now()
	s.manager.options.Now = func() time.Time { return now }
	for k := range int64(compactBehind + 1) {
		want("with few files", "")
		s.apply(pairs(batch.Upsert, k, k), now.UnixMicro())
		s.flush(0)
	}
	want("with young files", "")
	now = now.Add(behindAfter + time.Second)
	want("later", "65 small files are older than 10 minutes: rows arrive faster")
	fsys.SetTotal(1)
	want("on a full disk", "not enough disk space")
	s.manager.options.Merges = func() bool { return false } // the status already names the outdated node
	want("while a node cannot merge", "")
}
