package wal

import (
	"bytes"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"nyala/store/vfs"
)

// readCounter counts the bytes that are read from slots.
type readCounter struct {
	vfs.FS
	bytes atomic.Int64
}

type readCounted struct {
	vfs.File
	bytes *atomic.Int64
}

func (c *readCounter) OpenFile(name string) (vfs.File, error) {
	f, err := c.FS.OpenFile(name)
	return readCounted{f, &c.bytes}, err
}

func (f readCounted) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	f.bytes.Add(int64(n))
	return n, err
}

// TestOpenReadsOnlyNeededRecords has a quiet group that pins every segment, and a busy one that is
// flushed and then idle.
func TestOpenReadsOnlyNeededRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, opts := vfs.NewMem(), Options{SegmentBytes: 2 << 20, SpareSegments: 1}
		w := open(t, m, opts)
		for i := uint64(1); i <= 46; i++ {
			check(t, w.Group(1).Append(entries(1, i, i, 1, 100)))
			check(t, w.Group(2).Append(entries(2, i, i, 1, 128<<10)))
			synctest.Wait()
		}
		check(t, w.Group(2).CutBelow(47))
		for _, end := range []string{"kill", "close", "kill", "kill", "close", "close"} {
			synctest.Wait()
			tail := opts.SegmentBytes - w.writer.segment.end
			if end == "kill" {
				m = m.Crash(rand.New(rand.NewPCG(1, 1)), 1)
			} else {
				tail = closedTailBytes
			}
			w.Close()
			counter := &readCounter{FS: m}
			w = open(t, counter, opts)
			if got, most := counter.bytes.Load(), tail+64<<10; got > most || got < tail {
				t.Errorf("after a %s, Open read %d bytes, want %d to %d", end, got, tail, most)
			}
			wantEntries(t, w.Group(1), entries(1, 1, 46, 1, 100))
			wantRange(t, w.Group(2), 0, 0)
		}
		check(t, w.Close())
	})
}

// indexedLog returns the files of a closed log with an index. Group 1 has the entries 4 to 12.
func indexedLog(t testing.TB) (snapshot, Options, []position) {
	m, opts := vfs.NewMem(), small()
	opts.indexBytes = 1
	w := open(t, m, opts)
	for i := uint64(1); i <= 12; i++ {
		check(t, w.Group(1).Append(entries(1, i, i, 1, 100)))
	}
	written := append([]position(nil), w.Group(1).entries...)
	check(t, w.Group(1).CutBelow(4))
	check(t, w.Close())
	return take(t, m), opts, written
}

func TestIndexHidesNoDamageToNeededEntries(t *testing.T) {
	s, opts, written := indexedLog(t)
	for i, p := range written {
		for _, at := range []int64{8, recordHeaderSize + 50} {
			name := p.segment.slot.name
			data := bytes.Clone(s[name])
			data[p.offset+at] ^= 1
			w, err := Open(s.load(t, name, data), "/wal", opts)
			var problem Problem
			if i < 3 {
				check(t, err)
				check(t, w.Close())
			} else if !errors.As(err, &problem) || problem.File != name || problem.Offset != p.offset {
				t.Fatalf("entry %d in %s at %d: %v", i+1, name, p.offset, err)
			}
		}
	}
}

func TestWrongIndexIsIgnored(t *testing.T) {
	s, opts, _ := indexedLog(t)
	if text := dump(t, s.load(t, "", nil)); !strings.Contains(text, "needs 4 records of segment 1") {
		t.Fatal(text)
	}
	foreign, future := parseIndex(s[indexName]), parseIndex(s[indexName])
	for i := range foreign.segments {
		foreign.segments[i].salt++
		foreign.segments[i].records, future.segments[i].records = nil, nil
	}
	future.sequence, future.offset = future.sequence+1, future.offset+pageSize
	wrong := [][]byte{foreign.encode(), future.encode()}
	for at := range s[indexName] {
		flipped := bytes.Clone(s[indexName])
		flipped[at] ^= 8
		wrong = append(wrong, flipped, s[indexName][:at])
	}
	for _, data := range wrong {
		w := open(t, s.load(t, indexName, data), opts)
		wantRange(t, w.Group(1), 4, 12)
		wantEntries(t, w.Group(1), entries(1, 4, 12, 1, 100))
		check(t, w.Close())
	}
}

// TestDamageAfterClosedIndex loses the first drain after a clean restart.
func TestDamageAfterClosedIndex(t *testing.T) {
	for _, olderRelease := range []bool{false, true} {
		m, opts := vfs.NewMem(), Options{SegmentBytes: 2 * closedTailBytes, SpareSegments: -1}
		w := open(t, m, opts)
		check(t, w.Group(1).Append(entries(1, 1, 1, 1, 100)))
		check(t, w.Close())
		closed, size := take(t, m)[indexName], closedTailBytes
		if olderRelease {
			size = 100
		}
		w = open(t, vfs.NewFaulty(m, vfs.Rule{Op: vfs.OpCreate, Err: errFault}), opts) // no index replaces it
		check(t, w.Group(1).Append(entries(1, 2, 2, 1, size)))
		check(t, w.Close())
		s, p := take(t, m), w.Group(1).entries[1]
		if olderRelease { // it leaves the index alone
			s[indexName] = closed
		}
		clear(s[p.segment.slot.name][p.offset-drainHeaderSize:][:pageSize])
		if _, err := Open(s.load(t, "", nil), "/wal", opts); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("older release %t: %v", olderRelease, err)
		}
	}
}

// checkIndex requires that an intact index fits the log and changes nothing. Open would hide one
// that does not fit.
func (s *simulation) checkIndex() {
	b, _ := vfs.ReadFile(s.mem, "/wal/"+indexName)
	x := parseIndex(b)
	if x == nil {
		return
	}
	images, err := openImages(s.mem, "/wal", s.mem.Open)
	check(s.t, err)
	defer closeImages(images)
	_, wantEnd, want, err := readLog(images, nil)
	check(s.t, err)
	_, end, got, err := readLog(images, x)
	if err != nil || end.last != wantEnd.last || end.last < x.sequence || end.leftover != wantEnd.leftover {
		s.fail("index %v: %v, end %+v, want %+v", x, err, end, wantEnd)
	}
	for id := range s.groups {
		var states [2]Record
		for i, g := range []*replayed{got.groups[id], want.groups[id]} {
			if g == nil {
				g = &replayed{}
			}
			_, states[i] = g.record()
		}
		if !same(states[0], states[1]) {
			s.fail("index %v: group %d is %v, want %v", x, id, states[0], states[1])
		}
	}
}

func FuzzParseIndex(f *testing.F) {
	s, _, _ := indexedLog(f)
	f.Add(s[indexName][12:])
	f.Add(s[indexName][12:40])
	f.Add(s[indexName][12:60])
	f.Fuzz(func(t *testing.T, body []byte) {
		b := append(order.AppendUint32([]byte(indexMagic), crc32.Checksum(body, castagnoli)), body...)
		if x := parseIndex(b); x != nil && !bytes.Equal(x.encode(), b) {
			t.Fatalf("%x is encoded as %x", b, x.encode())
		}
	})
}
