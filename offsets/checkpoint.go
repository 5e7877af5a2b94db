package offsets

// Checkpoints, which record where the next owner of each source starts.

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"nyala/offsets/assert"
)

// Checkpoints maps each source to its watermark, the offset below which every record is decided.
// The system group stores the table, and the next owner of a source starts at its checkpoint.
// Offsets are committed to Kafka only for tools that show lag.
//
// CreateIfAbsent records a source's start offset before anything is sent. Otherwise two owners that
// both found no checkpoint could start at different offsets of a growing topic, and some tablets
// would miss the records in between. Later reads may be stale, because only Lower ever decreases a
// checkpoint. Only CreateIfAbsent can establish that a source has none.
//
// The start offset is stored with the checkpoint. Records below it were never meant to be in a
// table.
//
// A checkpoint may have a Mark. Its tail describes the records right below the checkpoint, so it is
// dropped when the checkpoint moves without a new one.
//
// The zero value is an empty table. Not safe for concurrent use.
type Checkpoints struct {
	next  positions
	begun positions       // start offsets of the sources that CreateIfAbsent created
	marks map[Source]Mark // never has the zero Mark
}

// CreateIfAbsent sets the checkpoint of s to next unless s already has one. It returns the current
// checkpoint, at which the owner starts.
func (c *Checkpoints) CreateIfAbsent(s Source, next int64) (value int64, created bool) {
	assert.That(next >= 0, "offsets: checkpoint %d of %s", next, s)
	if v, ok := c.next[s]; ok {
		return v, false
	}
	c.Raise(s, next)
	if c.begun == nil {
		c.begun = positions{}
	}
	c.begun[s] = next
	return next, true
}

// Begun returns the start offset of s, if it is known.
func (c *Checkpoints) Begun(s Source) (first int64, ok bool) {
	first, ok = c.begun[s]
	return first, ok
}

// Raise advances the checkpoint of s to at least next, creating it if necessary, and returns its
// current value.
func (c *Checkpoints) Raise(s Source, next int64) int64 {
	assert.That(next >= 0, "offsets: checkpoint %d of %s", next, s)
	if c.next == nil {
		c.next = positions{}
	}
	if next > c.next[s] {
		c.setTail(s, Tail{})
	}
	return c.next.raise(s, next)
}

// RaiseMarked is Raise for a checkpoint with its mark. The tail is ignored if the checkpoint is
// already higher, and the epoch if a newer one is known.
func (c *Checkpoints) RaiseMarked(s Source, next int64, m Mark) int64 {
	now, kept := c.Raise(s, next), c.marks[s]
	if now == next && kept.Tail.Empty() {
		kept.Tail = m.Tail
	}
	if m.Epoch.After(kept.Epoch) {
		kept.Epoch = m.Epoch
	}
	c.setMark(s, kept)
	return now
}

// ForgetEpoch removes the epoch from a source's mark, because tablets may have records of a newer one.
func (c *Checkpoints) ForgetEpoch(s Source) { c.setMark(s, Mark{Tail: c.marks[s].Tail}) }

// Mark returns the mark of a source's checkpoint, which is zero if it has none.
func (c *Checkpoints) Mark(s Source) Mark { return c.marks[s] }

func (c *Checkpoints) setTail(s Source, t Tail) { c.setMark(s, Mark{t, c.marks[s].Epoch}) }

func (c *Checkpoints) setMark(s Source, m Mark) {
	if m == (Mark{}) {
		delete(c.marks, s)
		return
	}
	if c.marks == nil {
		c.marks = map[Source]Mark{}
	}
	c.marks[s] = m
}

// Lower moves the checkpoint of s back to next, but not below its start offset, and returns it. It
// is used to reread records that tablets have lost.
func (c *Checkpoints) Lower(s Source, next int64) int64 {
	next = max(next, c.begun[s])
	assert.That(next <= c.next[s], "offsets: checkpoint %d of %s lowered to %d", c.next[s], s, next)
	if next < c.next[s] {
		c.setTail(s, Tail{})
	}
	c.next[s] = next
	return next
}

// Forget removes all sources of a connector, as if it had never read them.
func (c *Checkpoints) Forget(connector string) {
	c.forget(func(s Source) bool { return s.Connector == connector })
}

// ForgetTopic removes a connector's sources in one topic. It returns the number of offsets between their
// starts and their checkpoints.
func (c *Checkpoints) ForgetTopic(connector string, topic TopicID) (read int64) {
	return c.forget(func(s Source) bool { return s.Connector == connector && s.Topic == topic })
}

func (c *Checkpoints) forget(selects func(Source) bool) (read int64) {
	//nyala:allow order neither the sum nor the deletions depend on it
	for s, next := range c.next {
		if selects(s) {
			read += next - c.begun[s]
			delete(c.next, s)
			delete(c.begun, s)
			delete(c.marks, s)
		}
	}
	return read
}

// Get returns the checkpoint of s, if it has one.
func (c *Checkpoints) Get(s Source) (next int64, ok bool) {
	next, ok = c.next[s]
	return next, ok
}

// Clone returns an independent copy.
func (c *Checkpoints) Clone() *Checkpoints {
	return &Checkpoints{maps.Clone(c.next), maps.Clone(c.begun), maps.Clone(c.marks)}
}

// Len returns the number of sources that have a checkpoint.
func (c *Checkpoints) Len() int { return len(c.next) }

// All iterates over the checkpoints in Source.Compare order. The table must not change during the
// iteration.
func (c *Checkpoints) All() iter.Seq2[Source, int64] { return c.next.all() }

// AppendTo appends the canonical encoding of the table to b. The marks and the start offsets come
// first, so that a truncated encoding never looks complete.
func (c *Checkpoints) AppendTo(b []byte) []byte {
	if len(c.marks) > 0 {
		b = appendMarks(b, c.marks)
	}
	if len(c.begun) > 0 {
		b = appendPositions(b, kindBegun, c.begun)
	}
	return appendPositions(b, kindCheckpoints, c.next)
}

// ParseCheckpoints decodes the output of AppendTo, which must fill b. Errors wrap ErrMalformed.
func ParseCheckpoints(b []byte) (*Checkpoints, error) {
	var begun positions
	var marks map[Source]Mark
	var err error
	if len(b) > 1 && b[1] == kindMarks {
		if marks, b, err = parseMarks(b); err != nil {
			return nil, err
		}
	}
	if len(b) > 1 && b[1] == kindBegun {
		if begun, b, err = parsePositions(b, kindBegun); err != nil {
			return nil, err
		}
		if len(begun) == 0 {
			return nil, fmt.Errorf("offsets: checkpoints: the table of start offsets is present but empty: %w", ErrMalformed)
		}
	}
	next, err := parseAll(b, kindCheckpoints)
	if err != nil {
		return nil, err
	}
	for _, s := range slices.SortedFunc(maps.Keys(begun), Source.Compare) {
		first := begun[s]
		if at, ok := next[s]; !ok || first > at {
			return nil, fmt.Errorf("offsets: source %s: start offset %d does not match checkpoint %d: %w", s, first, at, ErrMalformed)
		}
	}
	for _, s := range slices.SortedFunc(maps.Keys(marks), Source.Compare) {
		if _, ok := next[s]; !ok {
			return nil, fmt.Errorf("offsets: source %s has a mark, but no checkpoint: %w", s, ErrMalformed)
		}
	}
	return &Checkpoints{next, begun, marks}, nil
}
