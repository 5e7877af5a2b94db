package wal

// Dump and Check.

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"time"

	"nyala/store/vfs"
)

// Dump prints each file of a log: its segment, its drains and their records, and what follows the
// last drain. It does not modify the log. If the log is open elsewhere, Dump shows some state
// between two writes.
func Dump(fsys vfs.FS, dir string, out io.Writer) error {
	images, err := openImages(fsys, dir, fsys.Open)
	if err != nil {
		return err
	}
	defer closeImages(images)
	c, problem := newChain(images, math.MaxUint64)
	if problem != nil {
		fmt.Fprintln(out, problem.Error())
	}
	buffered := bufio.NewWriter(out)
	for _, img := range images {
		if err := c.dumpImage(img, buffered); err != nil {
			return errors.Join(err, buffered.Flush())
		}
	}
	if b, err := vfs.ReadFile(fsys, path.Join(dir, indexName)); err == nil {
		fmt.Fprintf(buffered, "%s: %v\n", indexName, parseIndex(b))
	}
	return buffered.Flush()
}

func (c *chain) dumpImage(img *image, out io.Writer) error {
	switch {
	case img.header == nil:
		fmt.Fprintf(out, "%s: %d bytes, free: %v\n", img.name, img.size, img.why)
		return nil
	case img.header.number == 0:
		fmt.Fprintf(out, "%s: %d bytes, free: never used\n", img.name, img.size)
		return nil
	}

	header := img.header
	use := "free"
	switch {
	case img == c.newest:
		use = "current"
	case c.isLive(img):
		use = "live"
	}
	fmt.Fprintf(out, "%s: %d bytes, segment %d, %s, salt %016x, created %s, first drain %d, synced %d\n",
		img.name, img.size, header.number, use, header.salt, instant(header.created), header.first, header.durable)
	for _, needed := range header.live {
		fmt.Fprintf(out, "  needs segment %d to %d, drain %d\n", needed.number, needed.end, needed.last)
	}

	// A segment has no end marker. It ends at the first invalid drain, so that is printed as its
	// end.
	scan := newScanner(img)
	for {
		drain, problem, err := scan.read()
		if err != nil {
			return err
		}
		if problem != nil {
			fmt.Fprintf(out, "  %10d end: %s\n", problem.Offset, problem.Text)
			return nil
		}
		closes := ""
		if drain.flags&flagClose != 0 {
			closes = ", closes the log"
		}
		fmt.Fprintf(out, "  %10d drain %d, %d bytes, synced %d, written %s%s\n",
			drain.offset, drain.sequence, drain.length, drain.durable, instant(drain.written), closes)
		for i := range drain.records {
			dumpRecord(&drain.records[i], out)
		}
	}
}

func instant(micros int64) string {
	return time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z")
}

func dumpRecord(r *rawRecord, out io.Writer) {
	fmt.Fprintf(out, "  %10d   group %d ", r.offset, r.group)
	switch r.typ {
	case entryRecord:
		fmt.Fprintf(out, "entry %d term %d kind %d, %d bytes", r.Index, r.Term, r.Kind, len(r.Data))
		if len(r.Extensions) > 0 {
			fmt.Fprintf(out, " and %d", len(r.Extensions))
		}
	case dropRecord:
		fmt.Fprint(out, "dropped")
	case stateRecord:
		fmt.Fprintf(out, "state, entries [%d, %d)", r.Index, r.Term)
		if s, err := parseState(r); err != nil {
			fmt.Fprintf(out, ", %v", err)
		} else {
			for _, key := range sortedKeys(s.values) {
				fmt.Fprintf(out, ", %q=%x", key, s.values[key])
			}
		}
	default:
		fmt.Fprintf(out, "of unknown type %d", r.typ)
	}
	fmt.Fprintln(out)
}

// Check verifies every record of the log in a directory, without modifying it. It returns no
// problems if Open would accept the log without its index. The log must not be open elsewhere.
func Check(fsys vfs.FS, dir string) ([]Problem, error) {
	images, err := openImages(fsys, dir, fsys.Open)
	if err != nil {
		return nil, err
	}
	defer closeImages(images)
	c, problem := newChain(images, math.MaxUint64)
	if problem != nil {
		return []Problem{*problem}, nil
	}

	// Open stops at the first problem. Each segment is checked separately here, to list them all.
	var problems []Problem
	for _, segment := range c.live {
		if segment.img == nil {
			continue
		}
		more, err := segment.check()
		if err != nil {
			return nil, err
		}
		problems = append(problems, more...)
	}

	// Add the problem for which Open would reject the log, if it is not listed yet.
	var first Problem
	if _, _, _, err := readLog(images, nil); errors.As(err, &first) {
		known := func(p Problem) bool { return p.File == first.File && p.Offset == first.Offset }
		if !slices.ContainsFunc(problems, known) {
			problems = append(problems, first)
		}
	} else if err != nil {
		return nil, err
	}
	return problems, nil
}

// check reads all drains of a segment, continuing after corrupt ones, and returns the corruption
// found. Invalid data at the very end of the newest segment is not corruption.
func (l *link) check() ([]Problem, error) {
	s := newScanner(l.img)
	var problems []Problem
	for {
		if l.sealed && s.at >= l.end {
			return problems, nil
		}
		d, problem, err := s.read()
		if err != nil {
			return nil, err
		}
		if d != nil {
			continue
		}
		next, err := l.nextDrain(s)
		if err != nil {
			return nil, err
		}
		if next == nil {
			if l.sealed {
				problems = append(problems, *problem)
			}
			return problems, nil
		}
		problems = append(problems, *problem)
		s.at, s.next = next.offset, next.sequence
	}
}

// nextDrain finds the segment's first drain header after the scanner's position that proves that
// the drain at that position had been synced.
func (l *link) nextDrain(s *scanner) (*drainImage, error) {
	var next *drainImage
	err := l.img.headersIn(s.at+pageSize, l.img.size, func(at int64, h drainHeader) {
		if next == nil && h.identity == l.img.header.identity && h.durable >= s.next && h.sequence > s.next {
			next = &drainImage{drainHeader: h, offset: at}
		}
	})
	return next, err
}

// Span is what a log holds for a group: the entries [First, Next), and its stable values.
type Span struct {
	First, Next uint64
	Values      map[string][]byte
}

// Spans reads a closed log as Open would, without modifying it, and returns what it holds for each
// group.
func Spans(fsys vfs.FS, dir string) (map[uint64]Span, error) {
	images, err := openImages(fsys, dir, fsys.Open)
	if err != nil {
		return nil, err
	}
	defer closeImages(images)
	_, _, r, err := readLog(images, nil)
	if err != nil {
		return nil, err
	}
	spans := map[uint64]Span{}
	for id, g := range r.groups {
		if !g.dropped {
			spans[id] = Span{First: g.first, Next: g.next, Values: g.values}
		}
	}
	return spans, nil
}
