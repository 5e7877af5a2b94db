package read

// Rounds batch the concurrent reads that wait for the same tablets.

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"nyala/connector/catalog"
)

// rounds lets reads share the cost of settling a timestamp: one request to the leader of the catalog
// and of each tablet. A node runs one round at a time for a given set of tablets. A read that
// arrives meanwhile waits for the next round, because the tablets may have responded to the running
// one before acknowledging rows that the read must see.
//
// Reads of other tablets use separate rounds, so no read waits for a tablet that it does not need.
type rounds struct {
	spawn  func(func(ctx context.Context))
	settle settleFunc
	mu     struct {
		sync.Mutex
		next map[string]*round // the pending round, by table and tablets; nil if one is running and none is pending
	}
}

type settleFunc func(ctx context.Context, table string, at int64, choose choice, promised bool) (*Settled, error)

// round is one attempt to settle a timestamp, and the reads that wait for it.
type round struct {
	at      int64    // the latest timestamp that a read has requested
	choices []choice // one per read
	waiting int      // reads that are still waiting
	ctx     context.Context
	cancel  context.CancelFunc // cancels the round when all reads have left
	done    chan struct{}      // closed when the result is set
	settled *Settled
	err     error
}

func newRounds(spawn func(func(ctx context.Context)), settle settleFunc) *rounds {
	r := &rounds{spawn: spawn, settle: settle}
	r.mu.next = map[string]*round{}
	return r
}

// join waits for the next round of a table's chosen tablets. The round's timestamp is the later of
// now and at.
func (r *rounds) join(ctx context.Context, of *Settled, at int64, choose choice, promised bool) (*Settled, error) {
	table := of.Table.Name
	key := keyOf(table, of.Tablets, promised)
	r.mu.Lock()
	in, running := r.mu.next[key]
	if promised && !running { // a goroutine would cost as much as the round
		r.mu.next[key] = nil
		r.mu.Unlock()
		defer r.resume(table, key, promised)
		s, err := r.settle(ctx, table, at, choose, promised)
		if err != nil && ctx.Err() != nil {
			return nil, errEnded(ctx, table)
		}
		return s, err
	}
	if in == nil {
		in = &round{done: make(chan struct{})}
		in.ctx, in.cancel = context.WithCancel(context.Background())
		r.mu.next[key] = in
	}
	in.at = max(in.at, at)
	in.choices = append(in.choices, choose)
	in.waiting++
	r.mu.Unlock()
	if !running {
		r.spawn(func(ctx context.Context) { r.run(ctx, table, key, promised) })
	}
	select {
	case <-in.done:
	case <-ctx.Done():
		r.leave(key, in)
		return nil, errEnded(ctx, table)
	}
	if in.err != nil {
		return nil, in.err
	}
	out := *in.settled
	out.Tablets = choose(out.Table)
	return &out, nil
}

func errEnded(ctx context.Context, table string) error {
	return fmt.Errorf("read: table %s: the read ended while its time was being settled: %w", table, context.Cause(ctx))
}

// resume starts the pending round, if any, after a read has run its own.
func (r *rounds) resume(table, key string, promised bool) {
	r.mu.Lock()
	pending := r.mu.next[key] != nil
	if !pending {
		delete(r.mu.next, key)
	}
	r.mu.Unlock()
	if pending {
		r.spawn(func(ctx context.Context) { r.run(ctx, table, key, promised) })
	}
}

// leave removes a cancelled read from its round. A round without reads is cancelled.
func (r *rounds) leave(key string, in *round) {
	r.mu.Lock()
	defer r.mu.Unlock()
	in.waiting--
	if in.waiting > 0 {
		return
	}
	in.cancel()
	if r.mu.next[key] == in {
		r.mu.next[key] = nil // a new read must not join the cancelled round
	}
}

// run executes rounds until no read is waiting. ctx is done when the node stops.
func (r *rounds) run(ctx context.Context, table, key string, promised bool) {
	for {
		r.mu.Lock()
		now := r.mu.next[key]
		if now == nil {
			delete(r.mu.next, key)
			r.mu.Unlock()
			return
		}
		r.mu.next[key] = nil
		r.mu.Unlock()
		stop := context.AfterFunc(ctx, now.cancel)
		now.settled, now.err = r.settle(now.ctx, table, now.at, now.choose, promised)
		stop()
		now.cancel()
		close(now.done)
	}
}

// choose picks the tablets that any of the reads needs. The table may have more of them by now.
func (r *round) choose(t *catalog.Table) (all []catalog.TabletID) {
	for _, c := range r.choices {
		all = append(all, c(t)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func keyOf(table string, tablets []catalog.TabletID, promised bool) string {
	key := append(strconv.AppendBool(append(make([]byte, 0, 128), table...), promised), 0)
	for _, id := range tablets {
		key = binary.BigEndian.AppendUint64(key, uint64(id))
	}
	return string(key)
}
