package wal

// The index file, which lets Open skip the records that no group needs.

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"slices"

	"nyala/store/vfs"
)

const (
	indexName  = "index"
	indexMagic = "NYALAIX1"

	indexHeaderSize  = 32
	indexSegmentSize = 20
	extentSize       = 8

	// indexCost is how many bytes a new index must save for each record that it lists. It keeps the
	// cost of writing indexes proportional to that of writing the log.
	indexCost = 32 * extentSize

	// closedTailBytes is how far Open looks for drains after the end of a closed log. Only a release
	// that ignores the index can have written any.
	closedTailBytes = 1 << 20
)

// index lists the records that were still needed after one synced drain, the anchor. A record that
// was not needed then is never needed again, so an old index stays correct and only saves less.
//
// The index is a hint, and is not synced. If it is missing or damaged, or anything that it leads to
// is, Open reads the complete log. Moving a quiet group's entries to the head of the log would need
// no second file, but the replay relies on a group's entries being in order.
type index struct {
	sequence uint64           // of the anchor
	offset   int64            // of the anchor, in the last of segments
	closed   bool             // the anchor ends the log; Open removes such an index before any write
	segments []indexedSegment // all that were live, by number; at least one
}

type indexedSegment struct {
	identity
	records []extent // by offset; only those before the anchor
}

// extent is where a record is in its segment. Segments and drains have at most recordBytesMax.
type extent struct{ offset, size uint32 }

// readCost is what Open saves by skipping a record. A disk reads at least a page.
func readCost(size int64) int64 { return max(size, pageSize) }

// indexDueLocked reports whether a new index saves enough to be written.
func (w *WAL) indexDueLocked() bool {
	if w.mu.unindexed < w.opts.indexBytes {
		return false
	}
	records := int64(0)
	for _, s := range w.mu.segments {
		records += int64(s.refs)
	}
	return w.mu.unindexed >= records*indexCost && w.hasAnchorLocked()
}

// hasAnchorLocked reports whether the newest segment has a drain. Until it does, its header may not
// be on disk.
func (w *WAL) hasAnchorLocked() bool {
	n := len(w.mu.segments)
	return n > 0 && w.mu.segments[n-1].lastOffset > 0
}

// newIndex returns the index as of the last drain, with unsorted records, or nil.
func (w *WAL) newIndex(closed bool) *index {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.err != nil || !w.hasAnchorLocked() {
		return nil
	}
	w.mu.unindexed = 0
	newest := w.mu.segments[len(w.mu.segments)-1]
	x := &index{sequence: newest.last, offset: newest.lastOffset, closed: closed, segments: make([]indexedSegment, len(w.mu.segments))}
	of := map[*segment]*indexedSegment{}
	for i, s := range w.mu.segments {
		x.segments[i] = indexedSegment{identity: s.identity, records: make([]extent, 0, s.refs)}
		of[s] = &x.segments[i]
	}
	add := func(s *segment, e extent) {
		if s != newest || int64(e.offset) < x.offset {
			to := of[s]
			to.records = append(to.records, e)
		}
	}
	for _, g := range w.mu.groups {
		if g.state != nil {
			add(g.state, g.stateAt)
		}
		for _, p := range g.entries { // including those whose CutBelow is not durable
			add(p.segment, extent{offset: uint32(p.offset), size: uint32(p.size)})
		}
	}
	return x
}

// writeIndex replaces the index file. Only the recycler calls it.
func (w *WAL) writeIndex(closed bool) error {
	x := w.newIndex(closed)
	if x == nil {
		return nil
	}
	if _, synced := w.Sequences(); synced < x.sequence { // with PageCache
		if err := w.syncAll(); err != nil {
			return err
		}
	}
	for _, s := range x.segments {
		slices.SortFunc(s.records, func(a, b extent) int { return cmp.Compare(a.offset, b.offset) })
	}
	name := path.Join(w.dir, indexName)
	f, err := w.fs.Create(name + ".new")
	if err != nil {
		return err
	}
	_, err = f.Write(x.encode())
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return w.fs.Rename(name+".new", name)
}

// writeLastIndex records where the log ends, once the writer has exited. Segments that are smaller
// than indexBytes have no tail worth skipping.
func (w *WAL) writeLastIndex() {
	<-w.written
	if w.opts.SegmentBytes >= w.opts.indexBytes {
		_ = w.writeIndex(w.writer.proved && !w.writer.switchNow) // without it, the next Open reads more
	}
}

// readIndexed is readLog with the help of the index file. It removes an index that later writes
// could make wrong: one that does not fit the log, or that says that the log is closed. The caller
// syncs the directory.
func (w *WAL) readIndexed(images []*image) (c *chain, e *ending, r *replay, err error) {
	name := path.Join(w.dir, indexName)
	b, err := vfs.ReadFile(w.fs, name)
	if errors.Is(err, fs.ErrNotExist) {
		return readLog(images, nil)
	}
	x := parseIndex(b)
	if x != nil {
		c, e, r, err = readLog(images, x)
	}
	if x == nil || err != nil || e.last < x.sequence {
		if c, e, r, err = readLog(images, nil); err != nil {
			return nil, nil, nil, err
		}
	} else if !x.closed {
		return c, e, r, nil
	}
	if err := w.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil, fmt.Errorf("wal: remove %s: %w", name, err)
	}
	w.mu.unindexed = w.opts.indexBytes + int64(len(b))/extentSize*indexCost // so that it is replaced at once
	return c, e, r, nil
}

var errIndex = errors.New("wal: the index does not fit the log")

// skip advances a new scanner to the anchor, or to the end of an older segment. It verifies the
// listed records on the way, and visits each as a drain of its own.
func (x *index) skip(l link, s *scanner, visit func(link, *drainImage) error) error {
	if x == nil {
		return nil
	}

	i, _ := slices.BinarySearchFunc(x.segments, l.number, func(s indexedSegment, n uint64) int { return cmp.Compare(s.number, n) })
	switch {
	case i == len(x.segments): // the segment is newer than the index, and is read in full
		return nil
	case x.segments[i].identity != l.img.header.identity:
		return errIndex
	case i == len(x.segments)-1: // it holds the anchor
		s.at, s.next = x.offset, x.sequence
	case !l.sealed: // the log ends before the anchor's segment
		return errIndex
	default:
		s.at, s.next = l.end, l.last+1
	}

	// The drains have no length, so that the replay takes the scanner's position for the end of the
	// segment.
	drain := &drainImage{drainHeader: drainHeader{sequence: s.next - 1}, offset: s.at}
	if err := visit(l, drain); err != nil { // the segment is live even if it has no listed record
		return err
	}
	for _, at := range x.segments[i].records {
		record, err := s.readRecord(at)
		if err != nil {
			return err
		}
		drain.records = append(drain.records[:0], record)
		if err := visit(l, drain); err != nil {
			return err
		}
	}
	return nil
}

func (s *scanner) readRecord(e extent) (rawRecord, error) {
	if int64(e.offset)+int64(e.size) > s.img.size {
		return rawRecord{}, errIndex
	}
	s.buf = slices.Grow(s.buf[:0], int(e.size))[:e.size]
	n, err := readFull(s.img.file, s.buf, int64(e.offset))
	if err != nil {
		return rawRecord{}, err
	}
	r, err := parseRecord(s.buf[:n], s.seed)
	r.offset = int64(e.offset)
	return r, err
}

// closes reports whether the log was closed at e, and not opened since.
func (x *index) closes(e *ending) bool {
	return x != nil && x.closed && x.sequence == e.last && x.segments[len(x.segments)-1].number == e.number
}

func (x *index) encode() []byte {
	b := make([]byte, indexHeaderSize)
	copy(b, indexMagic)
	if x.closed {
		order.PutUint32(b[12:], flagClose)
	}
	order.PutUint64(b[16:], x.sequence)
	order.PutUint64(b[24:], uint64(x.offset))
	for _, s := range x.segments {
		b = order.AppendUint64(order.AppendUint64(b, s.number), s.salt)
		b = order.AppendUint32(b, uint32(len(s.records)))
		for _, e := range s.records {
			b = order.AppendUint32(order.AppendUint32(b, e.offset), e.size)
		}
	}
	order.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return b
}

// parseIndex returns nil unless b is an intact index.
func parseIndex(b []byte) *index {
	if len(b) <= indexHeaderSize || string(b[:8]) != indexMagic || order.Uint32(b[8:]) != crc32.Checksum(b[12:], castagnoli) ||
		order.Uint32(b[12:])&^flagClose != 0 {
		return nil
	}
	x := &index{closed: order.Uint32(b[12:]) == flagClose, sequence: order.Uint64(b[16:]), offset: int64(order.Uint64(b[24:]))}
	for b = b[indexHeaderSize:]; len(b) > 0; {
		if len(b) < indexSegmentSize || int64(order.Uint32(b[16:]))*extentSize > int64(len(b)-indexSegmentSize) {
			return nil
		}
		id := identity{number: order.Uint64(b), salt: order.Uint64(b[8:])}
		s := indexedSegment{identity: id, records: make([]extent, order.Uint32(b[16:]))}
		b = b[indexSegmentSize:]
		for i := range s.records {
			s.records[i] = extent{offset: order.Uint32(b), size: order.Uint32(b[4:])}
			b = b[extentSize:]
		}
		x.segments = append(x.segments, s)
	}
	return x
}

func (x *index) String() string {
	if x == nil {
		return "damaged, and ignored"
	}
	text := fmt.Sprintf("as of drain %d at %d, closed %t", x.sequence, x.offset, x.closed)
	for _, s := range x.segments {
		text += fmt.Sprintf("\n  needs %d records of segment %d", len(s.records), s.number)
	}
	return text
}
