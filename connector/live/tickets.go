package live

// Tickets: names for manifest lists that are made only when an engine asks for them.

import (
	"maps"
	"math/rand/v2"
	"sync"
	"time"
)

// redeemedMax bounds the lists that a process remembers. Beyond it the oldest tickets end early.
const redeemedMax = 1 << 14

// ticket is a part of such a name. A list that is made later may name other files for the same rows,
// so it needs another ticket.
type ticket struct {
	process uint64 // random
	number  int64  // seconds since the process began
}

// tickets knows which list each name with a ticket of this process stands for.
type tickets struct {
	process uint64
	began   time.Time
	mu      struct {
		sync.Mutex
		oldest   int64 // tickets below have ended
		redeemed map[name]digest
	}
}

func newTickets() *tickets {
	t := &tickets{process: rand.Uint64(), began: time.Now()}
	t.mu.redeemed = map[name]digest{}
	return t
}

func (t *tickets) issue() ticket { return ticket{t.process, int64(time.Since(t.began) / time.Second)} }

// known returns the list that a name stands for, if it was made.
func (t *tickets) known(n name) (digest, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d, ok := t.mu.redeemed[n]
	return d, ok
}

// redeem lets a name stand for a list, and returns that list or the one that came first. false: the
// ticket has ended.
func (t *tickets) redeem(n name, list digest) (digest, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d, ok := t.mu.redeemed[n]; ok {
		return d, true
	}
	now := t.issue().number
	for len(t.mu.redeemed) >= redeemedMax {
		t.mu.oldest += (now-t.mu.oldest)/2 + 1
		maps.DeleteFunc(t.mu.redeemed, func(n name, _ digest) bool { return n.ticket.number < t.mu.oldest })
	}
	if n.ticket.number < t.mu.oldest || n.ticket.number > now {
		return digest{}, false
	}
	t.mu.redeemed[n] = list
	return list, true
}
