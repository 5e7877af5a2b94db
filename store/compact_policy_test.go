package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// tabletLife is a tablet's life: flushes of one size that are compacted as soon as something is due.
type tabletLife struct {
	flushMiB int
	flushes  int
	keysMiB  int // of all rows if each key is there once; 0: every key is new, and keys rise with time
	smaller  int // the files have only 1/2^smaller of all these sizes

	rng     *rand.Rand
	disks   []*diskRowSet
	next    uint64
	written int64 // MiB, by compactions
	files   int   // at most
	height  int
}

const rowsPerMiB = 64 // a death is a row: enough of them for shares

func (l *tabletLife) add(mib int, lo, hi int64) {
	l.next++
	l.disks = append(l.disks, &diskRowSet{
		added:  added{id: l.next, rows: uint64(mib * rowsPerMiB), parquet: file{size: int64(mib) << (20 - l.smaller)}},
		ranges: keyRanges{{lo: lo, hi: hi}},
	})
}

func (l *tabletLife) run() {
	l.rng = rand.New(rand.NewPCG(1, 2))
	for i := range l.flushes {
		lo, hi := int64(i)*1000, int64(i)*1000+1500 // some rows come late
		if l.keysMiB > 0 {
			lo, hi = 0, 1_000_000
			for range l.flushMiB * rowsPerMiB { // each key that is written again kills a row
				if at := l.rng.IntN(l.keysMiB * rowsPerMiB); at < l.living() {
					l.kill(at)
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

func (l *tabletLife) living() (n int) {
	for _, d := range l.disks {
		n += int(d.rows) - int(d.deaths.count.Load())
	}
	return n
}

// kill has the living row number at die.
func (l *tabletLife) kill(at int) {
	for _, d := range l.disks {
		n := int(d.rows) - int(d.deaths.count.Load())
		if at >= n {
			at -= n
			continue
		}
		for row := uint32(l.rng.IntN(int(d.rows))); ; row = (row + 1) % uint32(d.rows) {
			if d.deaths.set(row, 1) {
				return
			}
		}
	}
}

func (l *tabletLife) compact(picked []*diskRowSet) {
	rows, lo, hi := 0, picked[0].ranges[0].lo, picked[0].ranges[0].hi
	for _, d := range picked {
		rows += int(d.rows) - int(d.deaths.count.Load())
		lo, hi = min(lo, d.ranges[0].lo), max(hi, d.ranges[0].hi)
	}
	l.disks = slices.DeleteFunc(l.disks, func(d *diskRowSet) bool { return slices.Contains(picked, d) })
	if mib := rows / rowsPerMiB; mib > 0 {
		l.add(mib, lo, hi)
		l.written += int64(mib)
	}
}

// overlap is the most rowsets that have one key in their ranges.
func (l *tabletLife) overlap() (most int) {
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

// TestCompactionPolicy holds how many files a tablet has, how many of them a lookup asks, and how
// often a row is written again.
func TestCompactionPolicy(t *testing.T) {
	for name, c := range map[string]struct {
		life          tabletLife
		files, height int
		again         float64
		space         float64 // MiB at the end
	}{
		"times, a large flush":     {tabletLife{flushMiB: 30, flushes: 700}, 100, 2, 1.1, 21_000},
		"times, a trickle":         {tabletLife{flushMiB: 1, flushes: 4000}, 30, 2, 3, 4000},
		"times, a day of 8 KiB":    {tabletLife{flushMiB: 1, flushes: 720, smaller: 7}, 10, 2, 5, 720},
		"few rows, 20 times":       {tabletLife{flushMiB: 3, flushes: 720, keysMiB: 108, smaller: 9}, 10, 10, 4, 172},
		"random keys, 2.5 GiB":     {tabletLife{flushMiB: 30, flushes: 1500, keysMiB: 2500}, 25, 25, 4, 4200},
		"one day's rows, 20 times": {tabletLife{flushMiB: 10, flushes: 2000, keysMiB: 1000}, 25, 25, 4, 1700},
	} {
		l := c.life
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
