package raftlog

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/internal/wait"
)

// TestGathering: the proposals of three nodes reach the leader together if they may be delayed, and
// no other proposal waits.
func TestGathering(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.net.SetLatency(ms, ms+1)
		w.groups = []GroupID{7, 8}
		w.boot("n1", "n2", "n3")
		time.Sleep(time.Second)
		// propose returns when each node's entry was appended, relative to the call.
		propose := func(ctx context.Context) (first, last time.Duration) {
			var all sync.WaitGroup
			begin := time.Now()
			for _, n := range w.nodes {
				all.Go(func() {
					if _, err := n.log.Group(8).Propose(ctx, command("row")); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			time.Sleep(time.Second)
			log := w.nodes[0].log.wal.Group(8)
			a, _ := log.Get(log.Last() - 2)
			b, _ := log.Get(log.Last())
			return fromUnixNano(a.AppendedAt).Sub(begin), fromUnixNano(b.AppendedAt).Sub(begin)
		}
		propose(t.Context()) // connects the followers
		if first, last := propose(t.Context()); first != 0 || last >= gatherFor {
			t.Errorf("urgent entries were appended after %v to %v", first, last)
		}
		if first, last := propose(wait.WithDelay(t.Context())); first != gatherFor || last != gatherFor {
			t.Errorf("delayed entries were appended after %v to %v, want %v", first, last, gatherFor)
		}
		w.finish()
	})
}

// Proposals that arrive together share an entry, in their order, and each gets its own result.
func TestJoining(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.truth.joins = true
		w.boot("n1", "n2", "n3")
		leader := w.stableLeader()
		log := leader.log.wal.Group(uint64(leader.group().id))

		// propose makes the proposals 100 microseconds apart, on one node after the other. It returns
		// the names in each new entry, and how long the last proposal took. A name that starts with
		// "put" may not be delayed, and one with "gone" is withdrawn. One that ends with ! cannot be joined.
		propose := func(names ...string) (entries string, took time.Duration) {
			var all sync.WaitGroup
			before := log.Last()
			for i, name := range names {
				time.Sleep(100 * time.Microsecond)
				all.Go(func() {
					ctx, n := t.Context(), w.nodes[i%len(w.nodes)]
					if !strings.HasPrefix(name, "put") {
						ctx = wait.WithDelay(ctx)
					}
					if name == "gone" {
						ctx, cancel := context.WithTimeout(ctx, 10*time.Microsecond)
						defer cancel()
						if _, err := leader.group().Propose(ctx, command(name)); !errors.Is(err, ErrUnavailable) {
							t.Errorf("a withdrawn proposal: got %v", err)
						}
						return
					}

					began := time.Now()
					result, err := n.group().Propose(ctx, command(name))
					if i == len(names)-1 {
						took = time.Since(began)
					}
					if err != nil {
						t.Error(err)
						return
					}
					entry, _ := log.Get(binary.LittleEndian.Uint64(result))
					if own := namesIn(entry.Data)[append(result[8:], 0)[0]]; own != name {
						t.Errorf("%s got the result of %s", name, own)
					}
				})
			}
			all.Wait()

			for index := before + 1; index <= log.Last(); index++ {
				entry, _ := log.Get(index)
				entries += fmt.Sprint(namesIn(entry.Data))
			}
			time.Sleep(time.Second)
			return entries, took
		}

		w.net.SetLatency(0, 1)
		propose("x", "y", "z") // connects the followers
		if got, _ := propose("a", "b", "gone", "c"); got != "[a b c]" {
			t.Errorf("rows of three nodes: got the entries %s", got)
		}
		if got, took := propose("d", "e", "put"); got != "[d e put]" || took >= gatherFor/2 {
			t.Errorf("a put among rows: got the entries %s after %v", got, took)
		}
		if got, _ := propose("f", "g", "put!", "h", "i"); got != "[f g][put!][h i]" {
			t.Errorf("a command among rows: got the entries %s", got)
		}
		w.finish()
	})
}

func namesIn(entry []byte) (names []string) {
	for command := range bytes.SplitSeq(entry, []byte("|")) {
		names = append(names, string(command[stampBytes:]))
	}
	return names
}
