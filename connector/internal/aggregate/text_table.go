package aggregate

// Finds the id of a key's text.

import (
	"hash/maphash"

	"nyala/store/batch"
)

// textSeed keeps the writer of rows from choosing texts whose hashes collide.
var textSeed = maphash.MakeSeed()

func hashText(text []byte) uint32 { return uint32(maphash.Bytes(textSeed, text)) }

// textTable has the ids of a key's texts, which are in its cells. A map would need a second copy of each
// text, and would hash all of them again when it grows.
type textTable struct {
	slots []textSlot // a power of two, and at most half full
	used  int
}

type textSlot struct {
	hash uint32
	next int32 // the id plus one; 0 in an empty slot
}

// find returns the slot that has a text, or the empty one where it belongs.
func (t *textTable) find(hash uint32, text []byte, texts [][]byte) *textSlot {
	mask := uint32(len(t.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		if s := &t.slots[i]; s.next == 0 || (s.hash == hash && string(texts[s.next-1]) == string(text)) {
			return s
		}
	}
}

// reserve makes space for n more texts.
func (t *textTable) reserve(n int) {
	size := max(len(t.slots), 16)
	for size < 2*(t.used+n) {
		size *= 2
	}
	if size == len(t.slots) {
		return
	}

	old, mask := t.slots, uint32(size-1)
	t.slots = make([]textSlot, size)
	for _, s := range old {
		if s.next == 0 {
			continue
		}
		i := s.hash & mask
		for t.slots[i].next != 0 {
			i = (i + 1) & mask
		}
		t.slots[i] = s
	}
}

// textStep is the number of texts that are looked up together.
const textStep = 64

// identifyTexts is identify for wide values.
//
// With many groups, a lookup waits three times for memory: for its slot, for the place of the text, and
// for the text. Each of these is therefore loaded for several rows in a loop of its own, in which the
// waits overlap.
func (k *key) identifyTexts(c *batch.Column, ids []int32) {
	var hashes [textStep]uint32
	for first := 0; first < len(ids); first += textStep {
		step := ids[first:min(first+textStep, len(ids))]
		for i := range step {
			hashes[i] = hashText(wideAt(c, first+i))
		}

		k.byText.reserve(len(step))
		if k.byText.used > textsCachedMax {
			k.touch(hashes[:len(step)], step)
		}

		for i := range step {
			if c.IsNull(first + i) {
				step[i] = k.nullID()
			} else {
				step[i] = k.hashedID(hashes[i], wideAt(c, first+i))
			}
		}
	}
}

// textsCachedMax is the number of texts that probably stay in the processor's cache.
const textsCachedMax = 8192

// touch loads the texts that these hashes probably belong to. It overwrites scratch.
func (k *key) touch(hashes []uint32, scratch []int32) {
	slots, texts := k.byText.slots, k.values.texts
	for i, hash := range hashes {
		scratch[i] = max(slots[hash&uint32(len(slots)-1)].next-1, 0)
	}
	for i, id := range scratch {
		if text := texts[id]; len(text) > 0 {
			scratch[i] = int32(text[0]) + int32(text[len(text)-1])
		}
	}
}

func (k *key) textID(text []byte) int32 {
	k.byText.reserve(1)
	return k.hashedID(hashText(text), text)
}

// hashedID is textID for a table that has space.
func (k *key) hashedID(hash uint32, text []byte) int32 {
	s := k.byText.find(hash, text, k.values.texts)
	if s.next == 0 {
		id := k.newID()
		k.values.setTextOnce(id, text)
		*s = textSlot{hash, id + 1}
		k.byText.used++
	}
	return s.next - 1
}
