//go:build external

package scale

import (
	"compress/flate"
	"context"
	"errors"
	"io"
	"strconv"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

// speedInterval is the pause between two timings of the reference work, which takes about a millisecond.
const speedInterval = 50 * time.Millisecond

// referenceMicros calls work, and returns the mean CPU time of a fixed computation that ran meanwhile.
//
// On a virtual machine, the same instructions can take twice as much CPU time while a neighbour uses the
// other thread of the core. That changes within minutes, so two costs that were measured at different times
// can be compared only relative to such a reference.
func (r *run) referenceMicros(work func()) float64 {
	var text []byte
	for i := range int64(2000) {
		text = strconv.AppendInt(append(text, `,"user":`...), noise(i, 0)%1e9, 10)
	}
	compressor, err := flate.NewWriter(io.Discard, flate.BestSpeed)
	rig.Check(r.t, err)
	var total time.Duration
	var count int
	ctx, stop := context.WithCancel(r.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for more := true; more && err == nil; more = wait.Sleep(ctx, speedInterval) {
			var failed error
			spent, clockFailed := threadCPU(func() {
				_, failed = compressor.Write(text)
				failed = errors.Join(failed, compressor.Flush())
			})
			total, count, err = total+spent, count+1, errors.Join(failed, clockFailed)
		}
	})
	func() {
		defer wg.Wait() // also if work ends the test
		defer stop()
		work()
	}()
	rig.Check(r.t, err)
	return float64(total.Microseconds()) / float64(count)
}
