package wal

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/vfs"
)

// TestFillYieldsDisk: the file that is needed next is filled at full speed. The one after it mostly
// yields the disk to the writer.
func TestFillYieldsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := open(t, vfs.NewFaulty(vfs.NewMem(), vfs.Rule{Delay: time.Millisecond}), Options{SegmentBytes: 8 << 20})
		var took [sparesAhead]time.Duration
		for i := range took {
			for ; w.Stats().Spares <= i && took[i] < time.Minute; took[i] += time.Millisecond {
				time.Sleep(time.Millisecond)
			}
		}
		if took[0] > 100*time.Millisecond || took[1] < 5*took[0] || took[1] > time.Second {
			t.Errorf("the files took %v", took)
		}
		check(t, w.Close())
	})
}
