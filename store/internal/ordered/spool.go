package ordered

// Reads the files of an ordered scan ahead, if they cannot all be open at once.

import (
	"bytes"
	"io"

	"nyala/store/batch"
	"nyala/store/internal/gather"
)

// spool is a feed that holds one block of rows in memory, and the following ones in a spoolFile.
//
// Opening a file decodes a page and a dictionary of each column. Blocks shrink with the number of
// files, so doing that for each block would be quadratic. An external sort would write out the entire
// tablet before the first row, and again whenever a scan is resumed. A spool therefore starts with one
// block, which needs no temporary file, and reads further ahead each time that it is empty.
//
// If the spoolFile fails, the spool continues with one block at a time.
type spool struct {
	source   blockSource
	plan     *mergePlan
	file     *spoolFile
	ahead    int64 // bytes of rows that the next fill reads
	aheadMax int64
	ended    bool // the source has no more rows

	// The rows that were read ahead, in order.
	parked    spoolQueue // see park
	spilled   spoolQueue
	unwritten *batch.Batch // the block at which the file failed
}

// blockSource supplies the sorted rows of a spool.
type blockSource interface {
	// block returns about this many bytes of rows, or io.EOF. The caller will read up to ahead bytes
	// between two pauses.
	block(bytes, ahead int64) (*batch.Batch, error)
	pause() // frees memory until the next block
	close()
}

// The factors by which a spool's read-ahead grows. A reader with a limit will probably stop soon.
const aheadGrowth, limitedAheadGrowth = 16, 2

func newSpool(source blockSource, p *mergePlan, file *spoolFile, aheadMax int64) *spool {
	return &spool{source: source, plan: p, file: file, ahead: p.shareBytes, aheadMax: aheadMax}
}

func (f *spool) load(r *run) (err error) {
	r.unload()
	var b *batch.Batch
	switch {
	case !f.parked.empty():
		b, err = f.file.pop(&f.parked)
	case !f.spilled.empty():
		b, err = f.file.pop(&f.spilled)
	case f.unwritten != nil:
		b, f.unwritten = f.unwritten, nil
	case f.ended:
		err = io.EOF
	default:
		b, err = f.fill()
	}
	if err == nil {
		r.setRows(b)
	}
	return err
}

// willSpill reports whether the next load reads many blocks.
func (f *spool) willSpill() bool {
	return f.ahead > f.plan.blockBytes && !f.ended && !f.file.failed && f.parked.empty() && f.spilled.empty()
}

// fill returns the source's next block, and spills those that it reads ahead.
func (f *spool) fill() (*batch.Batch, error) {
	defer f.source.pause()
	ahead := f.ahead
	growth := int64(aheadGrowth)
	if f.file.failed {
		ahead = f.plan.shareBytes
	}
	if f.plan.limit > 0 {
		growth = limitedAheadGrowth
	}
	f.ahead = min(max(ahead*growth, f.plan.blockBytes), f.aheadMax)
	size := min(ahead, f.plan.blockBytes)
	first, err := f.source.block(size, ahead)
	if err != nil {
		return nil, err
	}
	for left := ahead - max(size, first.MemoryBytes()); left > 0 && !f.ended && f.unwritten == nil; {
		switch b, err := f.source.block(size, ahead); {
		case err == io.EOF:
			f.ended = true
		case err != nil:
			return nil, err
		case f.file.push(&f.spilled, b):
			left -= max(size, b.MemoryBytes())
		default:
			f.unwritten = b
		}
	}
	return first, nil
}

func (f *spool) close() { f.source.close() }

// spoolGroup is a merge of spools that is itself the source of a spool.
type spoolGroup struct{ *merge }

// groupAheadBlocks is the number of blocks that a group reads ahead for each one that its pause spills.
const groupAheadBlocks = 16

// block implements blockSource.
func (g spoolGroup) block(bytes, _ int64) (*batch.Batch, error) {
	g.bytes = bytes
	return g.next()
}

// pause implements blockSource.
func (g spoolGroup) pause() {
	for _, r := range g.heads {
		g.park(r, r.feed.(*spool))
	}
}

// park spills the remaining rows of a run that holds more than its share.
func (g spoolGroup) park(r *run, f *spool) {
	if r.rows == 0 || r.batches[0].MemoryBytes() <= f.plan.shareBytes || f.file.failed {
		return
	}
	rest := make([]batch.Ref, r.rows-r.at)
	for i := range rest {
		rest[i].Row = uint32(r.at + i)
	}
	if len(rest) == 0 || f.file.push(&f.parked, gather.Rows(g.columns, r.batches, rest)) {
		r.head = bytes.Clone(r.head)
		r.keys = r.keys.Pick(nil)
		r.unload()
	}
}
