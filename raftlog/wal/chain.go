package wal

// chain finds the segments that form the log, and the log's end.

import (
	"math"
	"slices"
)

// chain is the log as described by the newest valid header.
type chain struct {
	images   []*image // all slots
	newest   *image   // nil when the log has no segment yet
	live     []link   // the newest segment and those that it lists, by number
	detached bool     // there are newer segments, which are not part of the log
	index    *index   // nil if every record is read
}

// link is one segment of the chain.
type link struct {
	liveSegment
	img    *image // nil when it is missing
	sealed bool   // its end is known; true for all but the newest
}

// newChain finds the chain among the segments numbered up to upTo.
func newChain(images []*image, upTo uint64) (*chain, *Problem) {
	c := &chain{images: images}
	byNumber := map[uint64]*image{}
	for _, img := range images {
		if img.header == nil || img.header.number == 0 {
			continue
		}
		if other := byNumber[img.header.number]; other != nil {
			return c, img.problem(0, "segment %d is also in %s", img.header.number, other.name)
		}
		byNumber[img.header.number] = img
		if img.header.number > upTo {
			c.detached = true
		} else if c.newest == nil || c.newest.header.number < img.header.number {
			c.newest = img
		}
	}
	if c.newest == nil {
		return c, nil
	}
	for _, l := range c.newest.header.live {
		c.live = append(c.live, link{liveSegment: l, img: byNumber[l.number], sealed: true})
	}
	newest := liveSegment{number: c.newest.header.number, end: c.newest.size}
	c.live = append(c.live, link{liveSegment: newest, img: c.newest})
	return c, nil
}

// ending is where a walk along the chain found the end of the log.
type ending struct {
	broken   bool     // the log ends in the middle of the chain
	missing  bool     // broken by a missing segment, so last is unknown
	number   uint64   // the last segment that can be part of the log
	scan     *scanner // for the segment that contains the end; nil if that is missing
	last     uint64   // sequence of the last valid drain before it
	problem  *Problem // what was found instead of the next drain; nil for a log without segments
	leftover bool     // the newest segment has valid drains after the end; only possible with PageCache
}

// readLog reads the log, which is normally the chain of the newest header. With PageCache, a power
// failure may keep that header but lose parts of older segments. The log then ends at the first
// lost part, and is the chain of the last header before it. Later headers may omit segments because
// of records that were lost.
func readLog(images []*image, x *index) (*chain, *ending, *replay, error) {
	var first *Problem
	for upTo := uint64(math.MaxUint64); ; {
		c, problem := newChain(images, upTo)
		if problem != nil {
			return c, nil, nil, *problem
		}
		c.index = x
		r := &replay{groups: map[uint64]*replayed{}}
		e, err := c.walk(r.drain)
		if err == nil && first == nil {
			first = e.problem
		}
		if err == nil && !e.missing {
			err = c.checkEnd(e, first)
		}
		if err == nil && !e.broken {
			err = r.check(c)
		}
		if err != nil || !e.broken {
			return c, e, r, err
		}
		upTo = e.number
	}
}

// walk visits the drains of the log in order, and returns where they end. In an intact log, that is
// the first invalid drain of the newest segment. A sealed segment that is missing, or is not as the
// newest header lists it, ends the walk early.
func (c *chain) walk(visit func(segment link, drain *drainImage) error) (*ending, error) {
	end := &ending{}
	for _, segment := range c.live {
		// Until a segment has been read to its end, the log may end in it. That breaks the chain,
		// unless the segment is the newest.
		end.broken = segment.sealed
		end.number = segment.number
		end.scan = nil
		if segment.img == nil {
			end.missing = true
			end.number-- // the end must be in an earlier segment
			var err error
			end.problem, err = c.missing(segment.number)
			return end, err
		}

		end.scan = newScanner(segment.img)
		if err := c.index.skip(segment, end.scan, visit); err != nil {
			return nil, err
		}
		end.last = end.scan.next - 1

		// A sealed segment is read only up to the end that the newest header lists, because the
		// bytes after it are not part of the log.
		for !segment.sealed || end.scan.at < segment.end {
			drain, problem, err := end.scan.read()
			if err != nil {
				return nil, err
			}
			if problem != nil {
				end.problem = problem
				return end, nil
			}
			end.last = drain.sequence
			if err := visit(segment, drain); err != nil {
				return nil, err
			}
		}

		// Valid drains are not enough: they must also be the ones that the newest header lists.
		if end.last != segment.last || end.scan.at != segment.end {
			end.problem = segment.img.problem(end.scan.at, "ends with drain %d at %d, want %d at %d",
				end.last, end.scan.at, segment.last, segment.end)
			return end, nil
		}
	}
	return end, nil
}

// missing reports a missing segment. If a file with a corrupt header contains its drains, the
// problem names that file.
func (c *chain) missing(number uint64) (*Problem, error) {
	problem := c.newest.problem(0, "segment %d, which it lists, is missing", number)
	for _, img := range c.images {
		if img.header != nil {
			continue
		}
		err := img.headersIn(0, img.size, func(_ int64, h drainHeader) {
			if h.number == number {
				problem = img.problem(0, "segment %d: %v", number, img.why)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return problem, nil
}

// checkEnd distinguishes the end of the log from corruption. Bytes after the last valid drain may
// be missing because they were never synced, which is a normal end. If any valid header says that
// more had been synced, durable data is lost, which is corruption.
//
// For an intact log, checkEnd reads only the rest of the newest segment, and the files without a
// header. Headers in other files are from earlier uses of the slot, or were already verified.
func (c *chain) checkEnd(end *ending, first *Problem) error {
	thorough := end.broken || c.detached
	for _, img := range c.images {
		from, to := int64(0), img.size
		switch {
		case img == c.newest && !end.broken:
			from = end.scan.at
			if !thorough && c.index.closes(end) {
				to = min(to, from+closedTailBytes)
			}
		case img.header != nil && !thorough:
			continue
		case img.header != nil && img.header.durable > end.last:
			return c.damage(first, img, 0)
		}

		// Valid drains after the end are not corruption unless they claim a sync. They are still
		// noted, so that new drains are not appended in front of them.
		proofAt := int64(-1)
		err := img.headersIn(from, to, func(at int64, header drainHeader) {
			if header.durable > end.last && proofAt < 0 {
				proofAt = at
			}
			if img == c.newest && !end.broken && header.identity == img.header.identity && header.sequence > end.last && at > from {
				end.leftover = true
			}
		})
		if err != nil {
			return err
		}
		if proofAt >= 0 {
			return c.damage(first, img, proofAt)
		}
	}
	return nil
}

// damage reports where the log ends too early, as proved by the header at an offset of img. first
// is the first unreadable position. If there is none, img itself has lost its header and is
// reported.
func (c *chain) damage(first *Problem, img *image, at int64) error {
	if img.header == nil && !c.detached {
		return *img.problem(0, "lost the header of a synced segment, according to its drain at %d: %v", at, img.why)
	}
	if first == nil {
		return *img.problem(at, "data was synced, but the log is empty")
	}
	return *first
}

// maxNumber returns the highest segment number ever used. A corrupt header counts: one power
// failure may lose half of it, and the next may complete it again by tearing a newer header with
// the same list. Two segments would then have the same number. A corrupt header can raise the
// result by at most the number of files, because the number itself may be corrupt.
func (c *chain) maxNumber() uint64 {
	highest := uint64(0)
	for _, img := range c.images {
		if img.header != nil {
			highest = max(highest, img.header.number)
		}
	}
	bound := highest + uint64(len(c.images))
	for _, img := range c.images {
		if img.header == nil && img.claim <= bound {
			highest = max(highest, img.claim)
		}
	}
	return highest
}

func (c *chain) isLive(img *image) bool {
	return slices.ContainsFunc(c.live, func(l link) bool { return l.img == img })
}
