package rowset

// Merges the insert times of several DiskRowSets.

import (
	"bytes"
	"context"
	"math"
)

// mergedTimes ranks the distinct insert times of all inputs. A merge compares and buffers ranks,
// and streams the times themselves when it finishes an output. That takes about a byte for each
// distinct time. Tables of times and a hash set would take 60, and every row may have its own.
type mergedTimes struct {
	ctx     context.Context
	readers []*timeReader // by input
	ranks   []packedList  // by input, then by id
	used    rankedSet     // the ranks that the current output has
}

// plainRanks is the number of ranks, over all inputs, that are not compressed.
const plainRanks = 256 << 10

func newMergedTimes(ctx context.Context, inputs []Input) (*mergedTimes, error) {
	m := &mergedTimes{ctx: ctx, ranks: make([]packedList, len(inputs))}
	for i := range inputs {
		r, err := inputs[i].keys.readTimes(streaming)
		if err != nil {
			return nil, inputs[i].keys.named(err)
		}
		m.readers = append(m.readers, r)
		if r.distinct <= plainRanks/len(inputs) {
			m.ranks[i].plain = make([]uint32, 0, r.distinct)
		}
	}
	last := 0
	err := m.walk(func(input, rank int, _ int64) {
		m.ranks[input].add(uint64(rank))
		last = rank
	})
	m.used.reset(last + 1)
	return m, err
}

func (m *mergedTimes) close() {
	for _, r := range m.readers {
		r.free()
	}
}

// walk calls take for each time of each input's table, in ascending order.
func (m *mergedTimes) walk(take func(input, rank int, insertTime int64)) error {
	ended := make([]bool, len(m.readers))
	left := len(m.readers)
	next := int64(math.MaxInt64)
	for _, reader := range m.readers {
		reader.id, reader.mark = 0, reader.marks[0]
		next = min(next, reader.mark.time)
	}

	// Each round gives the lowest remaining time a rank, which all inputs with that time share. The
	// same pass over the inputs finds the time of the next round.
	for rank := 0; left > 0; rank++ {
		if rank%scanBatchRows == 0 && m.ctx.Err() != nil {
			return m.ctx.Err()
		}

		current := next
		next = math.MaxInt64
		for i, reader := range m.readers {
			if reader.mark.time == current {
				take(i, rank, current)
				if reader.id+1 == reader.distinct {
					ended[i] = true
					left--
				} else if err := reader.advance(reader.id + 1); err != nil {
					return reader.keys.named(err)
				}
			}
			if !ended[i] {
				next = min(next, reader.mark.time)
			}
		}
	}
	return nil
}

// ranksOf returns the ranks of an input's rows [first, next), until the next call for that input.
func (m *mergedTimes) ranksOf(input, first, next int) ([]uint64, error) {
	ids, err := m.readers[input].idsOf(first, next)
	m.ranks[input].translate(ids)
	return ids, err
}

// seal implements timeNumbering.
func (m *mergedTimes) seal() (distinct int) { return m.used.seal() }

// each implements timeNumbering.
func (m *mergedTimes) each(take func(int64)) error {
	last := -1
	return m.walk(func(_, rank int, t int64) {
		if rank != last && m.used.has(uint32(rank)) {
			take(t)
		}
		last = rank
	})
}

// renumber implements timeNumbering.
func (m *mergedTimes) renumber(numbers []uint64) {
	for i, rank := range numbers {
		numbers[i] = uint64(m.used.rank(uint32(rank)))
	}
}

// packedList is a list of nearly evenly ascending numbers, compressed like a key column.
type packedList struct {
	plain   []uint32 // replaces the other fields, if not nil
	parts   []partReader
	rest    []uint64 // fewer than keyBlockRows
	scratch []byte
}

func (l *packedList) add(v uint64) {
	if l.plain != nil {
		l.plain = append(l.plain, uint32(v))
		return
	}
	l.rest = append(l.rest, v)
	if len(l.rest) == keyBlockRows {
		l.scratch = append(appendPart(l.scratch[:0], l.rest), make([]byte, packedSlack)...)
		p := partOf(l.scratch)
		p.residuals.data = bytes.Clone(l.scratch[partHeader:])
		l.parts = append(l.parts, p)
		l.rest = l.rest[:0]
	}
}

// translate replaces positions with the numbers at them.
func (l *packedList) translate(positions []uint64) {
	for k, i := range positions {
		switch part := i / keyBlockRows; {
		case l.plain != nil:
			positions[k] = uint64(l.plain[i])
		case part < uint64(len(l.parts)):
			positions[k] = l.parts[part].at(int(i % keyBlockRows))
		default:
			positions[k] = l.rest[i%keyBlockRows]
		}
	}
}
