package wal

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/vfs"
)

// TestFillYieldsDisk: the file that is needed next is filled at full speed. The one after it mostly
// yields the disk to the writer, if that has anything to write.
func TestFillYieldsDisk(t *testing.T) {
	for _, busy := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := open(t, vfs.NewFaulty(vfs.NewMem(), vfs.Rule{Delay: time.Millisecond}), Options{SegmentBytes: 8 << 20})
			g, next := w.Group(1), uint64(1)
			var took [sparesAhead]time.Duration
			for i := range took {
				for began := time.Now(); w.Stats().Spares <= i && took[i] < time.Minute; took[i] = time.Since(began) {
					if busy {
						check(t, g.Append(entries(1, next, next, 1, 10)))
						next++
					} else {
						time.Sleep(time.Millisecond)
					}
				}
			}

			yielded := took[1] >= 5*took[0]
			if took[0] > 100*time.Millisecond || took[1] > time.Second || yielded != busy {
				t.Errorf("with a writer that is busy (%t), the files took %v", busy, took)
			}
			check(t, w.Close())
		})
	}
}
