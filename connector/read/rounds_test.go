package read

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Reads that arrive during a round share the next one, and see everything acknowledged before they
// arrived.
func TestReadsShareTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, _ := l.tablets()
		var reads sync.WaitGroup
		reads.Go(func() { l.settle(r, 0) })
		time.Sleep(commitTime * 3 / 4) // the tablets have responded, and the response is in flight
		at := time.Now().UnixMicro()
		l.write(a, at)
		for range 20 {
			reads.Go(func() {
				if s := l.settle(r, 0); s.Timestamp < at {
					t.Errorf("a read of %d misses an entry of %d, which was acknowledged before", s.Timestamp, at)
				}
			})
		}
		reads.Wait()
		l.want("a read, and 20 while it waited", "[2 2 2]")
	})
}

// A cancelled read does not affect the others. A round ends when all its reads are cancelled.
func TestCancelledReadsLeaveTheirRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, false)
		a, _ := l.tablets()
		l.isolate(a, true) // so a round continues until the tablet has a leader
		settle := func(ctx context.Context) chan error {
			done := make(chan error, 1)
			go func() {
				_, err := r.Settle(ctx, "events", 0, AllTablets)
				done <- err
			}()
			synctest.Wait()
			return done
		}
		giveUp := func(end context.CancelFunc, reads ...chan error) {
			end()
			for _, done := range reads {
				if err := <-done; !errors.Is(err, context.Canceled) {
					t.Errorf("a read that gave up ended with %v", err)
				}
			}
		}
		impatient, end := context.WithCancel(t.Context())
		running := []chan error{settle(impatient), settle(impatient)} // the second waits for the next round
		giveUp(end, running...)
		time.Sleep(2 * commitTime) // for the other tablet's answer
		r.rounds.mu.Lock()
		if len(r.rounds.mu.next) != 0 {
			t.Error("a round continues without reads")
		}
		r.rounds.mu.Unlock()

		impatient, end = context.WithCancel(t.Context())
		patient := []chan error{settle(t.Context())}
		giveUp(end, settle(impatient)) // alone in the next round
		impatient, end = context.WithCancel(t.Context())
		patient = append(patient, settle(t.Context()))
		giveUp(end, settle(impatient)) // together with a read that keeps waiting
		l.isolate(a, false)
		for _, done := range patient {
			if err := <-done; err != nil {
				t.Errorf("a read failed because others gave up: %v", err)
			}
		}
	})
}

// Closing a node ends its rounds, and all waiting reads get the cause.
func TestRoundsEndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, false)
		a, _ := l.tablets()
		l.isolate(a, true)
		var reads sync.WaitGroup
		for range 3 {
			reads.Go(func() {
				if _, err := r.Settle(t.Context(), "events", 0, AllTablets); err == nil {
					t.Error("a tablet without a leader was read")
				}
			})
		}
		synctest.Wait()
		l.close()
		reads.Wait()
	})
}
