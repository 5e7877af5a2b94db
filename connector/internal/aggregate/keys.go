package aggregate

// Maps the values of keys to dense ids.

import (
	"math/bits"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Upper estimates of memory for each group.
const (
	idBytes    = 64           // of an idTable: up to four slots
	keyBytes   = idBytes + 40 // of a key: its id in a table, its cell, and its entry in key.of
	orderBytes = 4            // of the sorted result
)

// idTable maps integers to ids. It uses open addressing, which is several times faster than a map
// here, and runs for every row.
type idTable struct {
	slots []idSlot // a power of two, and at most half full
	shift uint     // turns a hash into an index
	used  int
}

type idSlot struct {
	code int64
	next int32 // the id plus one; 0 in an empty slot
}

// find returns the slot that has code, or the empty one where it belongs.
func (t *idTable) find(code int64) *idSlot {
	const golden = 0x9e3779b97f4a7c15
	h := uint64(code) * golden
	for i := (h ^ h>>32) * golden >> (t.shift & 63); ; i = (i + 1) & uint64(len(t.slots)-1) {
		if s := &t.slots[i]; s.code == code || s.next == 0 {
			return s
		}
	}
}

// fill sets the empty slot that find returned.
func (t *idTable) fill(s *idSlot, code int64, id int32) {
	*s = idSlot{code, id + 1}
	t.used++
	if 2*t.used > len(t.slots) {
		t.resize(2 * len(t.slots))
	}
}

func (t *idTable) resize(slots int) {
	old := t.slots
	t.slots, t.shift = make([]idSlot, slots), uint(64-bits.TrailingZeros(uint(slots)))
	for _, s := range old {
		if s.next != 0 {
			*t.find(s.code) = s
		}
	}
}

// key numbers the distinct values of one term of group_by, in the order of their first rows.
type key struct {
	values cells     // by id
	count  int32     // of ids
	null   int32     // the id of null, or -1
	small  []int32   // the id plus one of each code below smallCodes; 0 if it has none
	byCode idTable   // the other codes
	byText textTable // if wide
	pairs  idTable   // numbers the pairs of a group of the earlier keys and an id of this one
	of     []int32   // the id of each group
	inRun  []int32   // scratch for splitRun
}

// smallCodes bounds the codes that index a list. Devices, tenants and statuses often have such numbers,
// and a collision in a table costs a mispredicted branch.
const smallCodes = 1 << 14

func newKey(t schema.Type) key {
	k := key{values: newCells(t), null: -1}
	k.byCode.resize(16)
	k.pairs.resize(16)
	return k
}

func (k *key) newID() int32 {
	k.count++
	k.values.grow(int(k.count))
	return k.count - 1
}

func (k *key) nullID() int32 {
	if k.null < 0 {
		k.null = k.newID()
	}
	return k.null
}

// identify writes the id of each row of c to ids.
func (k *key) identify(c *batch.Column, b bucket, ids []int32, scratch *[]int64) {
	if k.values.wide {
		k.identifyTexts(c, ids)
		return
	}
	codes := codesOf(c, scratch)
	equateZeros(c, codes)
	if b.isCalendar() {
		b.round(codes, resized(scratch, c.Rows))
		codes, b = *scratch, bucket{}
	}
	done, nulls := 0, c.Nulls > 0
	if !nulls {
		done = k.identifyRuns(codes, b, ids)
	}
	if b.every > 0 {
		b.round(codes[done:], resized(scratch, c.Rows)[done:])
		codes = *scratch
	}
	if !nulls {
		k.identifyCodes(codes[done:], ids[done:])
		return
	}
	for i, code := range codes {
		if c.IsNull(i) {
			ids[i] = k.nullID()
		} else {
			ids[i] = k.codeID(code)
		}
	}
}

// identifyCodes is codeID for each code. It handles those that have an id without a call.
func (k *key) identifyCodes(codes []int64, ids []int32) {
	ids, small := ids[:len(codes)], k.small
	for i, code := range codes {
		var next int32
		if uint64(code) < uint64(len(small)) {
			next = small[code]
		} else {
			next = k.byCode.find(code).next
		}
		if next == 0 {
			next = k.codeID(code) + 1
			small = k.small
		}
		ids[i] = next - 1
	}
}

func (k *key) codeID(code int64) int32 {
	if uint64(code) < smallCodes {
		if int(code) >= len(k.small) {
			k.small = extended(k.small, 1<<bits.Len64(uint64(code)))
		}
		if k.small[code] == 0 {
			k.small[code] = k.newCodeID(code) + 1
		}
		return k.small[code] - 1
	}

	s := k.byCode.find(code)
	id := s.next - 1
	if id < 0 {
		id = k.newCodeID(code)
		k.byCode.fill(s, code, id)
	}
	return id
}

func (k *key) newCodeID(code int64) int32 {
	id := k.newID()
	k.values.codes[id] = code
	return id
}

// split divides the rows' groups by their ids. New groups are numbered in the order of their rows.
func (k *key) split(groups, ids []int32) {
	done := eachRun(groups, func(group int32, first, next int) {
		if next-first >= int(k.count) {
			k.splitRun(group, groups[first:next], ids[first:next])
		} else {
			k.splitEach(groups[first:next], ids[first:next])
		}
	})
	k.splitEach(groups[done:], ids[done:])
}

func (k *key) splitEach(groups, ids []int32) {
	for i, id := range ids {
		pair := int64(groups[i])<<32 | int64(id)
		if s := k.pairs.find(pair); s.next > 0 { // the usual case, without a call
			groups[i] = s.next - 1
		} else {
			groups[i] = k.pairID(pair)
		}
	}
}

// splitRun is split for rows of one group, such as a day. It looks each id up only once.
func (k *key) splitRun(group int32, groups, ids []int32) {
	next := resized(&k.inRun, int(k.count))
	clear(next)
	groups = groups[:len(ids)]
	for i, id := range ids {
		if next[id] == 0 {
			next[id] = k.pairID(int64(group)<<32|int64(id)) + 1
		}
		groups[i] = next[id] - 1
	}
}

func (k *key) pairID(pair int64) int32 {
	s := k.pairs.find(pair)
	id := s.next - 1
	if id < 0 {
		id = int32(k.pairs.used)
		k.pairs.fill(s, pair, id)
	}
	return id
}

// compare orders two groups by this key. Null comes first.
func (k *key) compare(a, b int32) int {
	a, b = k.of[a], k.of[b]
	switch {
	case a == b:
		return 0
	case a == k.null:
		return -1
	case b == k.null:
		return 1
	}
	return k.values.compare(a, b)
}

func (k *key) value(group int32) schema.Value {
	if k.of[group] == k.null {
		return schema.Null
	}
	return k.values.value(k.of[group])
}
