package ingest

// Counts of rescued values.

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"nyala/ingest/decode"
)

// Rescued counts the values of one column that were rescued for one reason.
type Rescued struct {
	decode.Rescued
	Last time.Time // when the last of them was read
}

// rescuedCounts has one entry for each column and reason that occurred, sorted by them.
type rescuedCounts struct {
	mu   sync.Mutex
	list []Rescued
}

func (c *rescuedCounts) add(values []decode.Rescued) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range values {
		i, found := slices.BinarySearchFunc(c.list, v, func(a Rescued, b decode.Rescued) int {
			return cmp.Or(cmp.Compare(a.Column, b.Column), cmp.Compare(a.Reason, b.Reason))
		})
		if !found {
			c.list = slices.Insert(c.list, i, Rescued{})
		}
		v.Values += c.list[i].Values
		c.list[i] = Rescued{v, now}
	}
}

func (c *rescuedCounts) snapshot() []Rescued {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.list)
}
