package rowset

// Merges the keys of several DiskRowSets into one order.

import (
	"bytes"
	"context"
	"encoding/binary"
)

// Order calls take for each row that Merge would keep, in output order: the n-th call is for row n
// of the file, or of the concatenated outputs of MergeInto. It streams the key files.
func Order(ctx context.Context, inputs []Input, take func(input int, row uint32) error) error {
	o, err := newKeyOrder(ctx, inputs, false)
	if err != nil {
		return err
	}
	defer o.close()
	for len(o.heap) > 0 {
		c := o.first()
		if err := take(c.input, c.row); err != nil {
			return err
		}
		if err := o.next(); err != nil {
			return err
		}
	}
	return nil
}

// keyOrder merges the keys of inputs.
type keyOrder struct {
	ctx    context.Context
	inputs []Input
	heap   []*keyCursor // min-heap of the cursors that are not exhausted
	times  *mergedTimes // nil before loadTimes
	err    error        // of loadTimes
}

// newKeyOrder starts at the smallest row. Without withTimes, it reads the insert times only once
// two inputs have the same key.
func newKeyOrder(ctx context.Context, inputs []Input, withTimes bool) (*keyOrder, error) {
	o := &keyOrder{ctx: ctx, inputs: inputs}
	for i := range inputs {
		c := &keyCursor{order: o, of: &inputs[i], input: i, rows: inputs[i].Rows(), blocks: inputs[i].blocks(streaming)}
		more, err := o.advance(c)
		if err != nil {
			return nil, err
		}
		if more {
			o.heap = append(o.heap, c)
		}
	}
	if withTimes {
		o.loadTimes()
	}
	for i := len(o.heap)/2 - 1; i >= 0; i-- {
		o.sink(i)
	}
	return o, o.err
}

// loadTimes provides the cursors with ranks, and reports whether they have them.
func (o *keyOrder) loadTimes() bool {
	if o.times == nil && o.err == nil {
		o.times, o.err = newMergedTimes(o.ctx, o.inputs)
		for i := 0; i < len(o.heap) && o.err == nil; i++ {
			o.err = o.loadRanks(o.heap[i])
		}
	}
	return o.err == nil
}

func (o *keyOrder) close() {
	if o.times != nil {
		o.times.close()
	}
}

// first returns the cursor at the smallest row. The heap must not be empty.
func (o *keyOrder) first() *keyCursor { return o.heap[0] }

// next advances past the smallest row.
func (o *keyOrder) next() error {
	more, err := o.advance(o.heap[0])
	if err != nil {
		return err
	}
	if !more {
		last := len(o.heap) - 1
		o.heap[0], o.heap[last] = o.heap[last], nil
		o.heap = o.heap[:last]
	}
	o.sink(0)
	return o.err
}

// sink sifts cursor i down the heap.
func (o *keyOrder) sink(i int) {
	for {
		child := 2*i + 1
		if child >= len(o.heap) {
			return
		}
		if child+1 < len(o.heap) && o.heap[child+1].before(o.heap[child]) {
			child++
		}
		if !o.heap[child].before(o.heap[i]) {
			return
		}
		o.heap[i], o.heap[child] = o.heap[child], o.heap[i]
		i = child
	}
}

// keyCursor iterates over the rows of an input that are kept.
type keyCursor struct {
	order  *keyOrder
	of     *Input
	input  int
	row    uint32
	key    []byte
	prefix uint64 // the first 8 bytes of key, padded with zeros

	rows   int // number of rows in the input
	next   int // the next row to examine
	blocks blockReader
	from   int     // row number of the first element of keys
	keys   keyList // for one block
	ranks  []uint64
}

// rank returns the rank of the row's insert time; see mergedTimes.
func (c *keyCursor) rank() uint32 { return uint32(c.ranks[int(c.row)-c.from]) }

// before orders by key, insert time and input.
func (c *keyCursor) before(d *keyCursor) bool {
	return c.prefix < d.prefix || (c.prefix == d.prefix && c.breakTie(d))
}

func (c *keyCursor) breakTie(d *keyCursor) bool {
	if k := bytes.Compare(c.key, d.key); k != 0 {
		return k < 0
	}
	if c.order.loadTimes() && c.rank() != d.rank() {
		return c.rank() < d.rank()
	}
	return c.input < d.input
}

// advance moves to the next row that is kept, and reports whether there is one.
func (o *keyOrder) advance(c *keyCursor) (bool, error) {
	for ; c.next < c.rows; c.next++ {
		if c.of.drops(c.next) {
			continue
		}
		if c.next >= c.from+len(c.keys.ends) {
			if err := o.load(c, c.next/keyBlockRows); err != nil {
				return false, err
			}
		}
		c.row, c.key = uint32(c.next), c.keys.at(c.next-c.from)
		c.prefix = keyPrefix(c.key)
		c.next++
		return true, nil
	}
	return false, nil
}

func keyPrefix(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var padded [8]byte
	copy(padded[:], key)
	return binary.BigEndian.Uint64(padded[:])
}

// load decodes a block.
func (o *keyOrder) load(c *keyCursor, block int) error {
	if err := o.ctx.Err(); err != nil {
		return err
	}
	c.from = block * keyBlockRows
	if err := c.blocks.decode(block, &c.keys); err != nil || o.times == nil {
		return c.of.keys.named(err)
	}
	return o.loadRanks(c)
}

func (o *keyOrder) loadRanks(c *keyCursor) (err error) {
	c.ranks, err = o.times.ranksOf(c.input, c.from, c.from+len(c.keys.ends))
	return c.of.keys.named(err)
}
