package live

// Tickets, which name manifest lists that are generated only when an engine requests them.

import (
	"maps"
	"math/rand/v2"
	"sync"
	"time"
)

// redeemedMax limits the lists that a process remembers. Beyond it, the oldest tickets expire
// early.
const redeemedMax = 1 << 14

// ticket is part of the name of such a list. A list that is generated later may refer to different
// files for the same rows, so it needs a different ticket.
type ticket struct {
	process uint64 // random
	number  int64  // seconds since the process started
}

// tickets maps the names that carry this process's tickets to their lists.
type tickets struct {
	process uint64
	began   time.Time
	mu      struct {
		sync.Mutex
		oldest   int64 // lower tickets have expired
		redeemed map[name]digest
	}
}

func newTickets() *tickets {
	t := &tickets{process: rand.Uint64(), began: time.Now()}
	t.mu.redeemed = map[name]digest{}
	return t
}

func (t *tickets) issue() ticket { return ticket{t.process, int64(time.Since(t.began) / time.Second)} }

// known returns the list for a name, if it has been generated.
func (t *tickets) known(n name) (digest, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d, ok := t.mu.redeemed[n]
	return d, ok
}

// redeem binds a name to a list, unless it is already bound, and returns the bound list. It returns
// false if the ticket has expired.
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
