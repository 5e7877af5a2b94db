package ordered

// Divides the memory of an ordered scan.

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
)

// mergePlan divides the memory of a merge: half for files, a quarter for sorting MemRowSets, and a
// sixteenth for each returned batch. The rest is for the file that is being read.
type mergePlan struct {
	memBytes   int64 // for sorting the rows of one MemRowSet
	batchRows  int
	batchBytes int64
	limit      int64 // number of rows that the reader wants; 0 means all

	selectsFirst bool // a descending scan finds its few rows before it reads their columns (last_rows.go)

	keepOpen    bool  // all files that overlap fit; otherwise each has a spool, and the fields below apply
	fanIn       int   // the most spools in one merge
	shareBytes  int64 // rows that all spools can hold at once
	blockBytes  int64 // rows that a spool holds while its merge runs
	aheadBytes  int64 // the most rows that the spool of a file reads at a time
	windowBytes int64 // the most rows that a descending scan decodes at a time
}

const (
	// A smaller block costs more than a further pass over its rows.
	blockBytesMin       = 16 << 10
	blockColumnBytesMin = 512

	aheadBlocksMax = 1024 // bounds the temporary file by a multiple of the memory
	windowBytesMin = 2 << 20
	fanInMin       = 16 // so few files are always merged at once
)

func (s *Scan) plan(o *Options) (*mergePlan, error) {
	memory := o.Memory
	p := &mergePlan{memBytes: memory / 4 / int64(max(1, len(s.mems))), batchRows: mergeRows, batchBytes: max(1, memory/16), limit: o.Limit,
		windowBytes: max(memory/4, windowBytesMin)}
	if o.Limit > 0 {
		p.batchRows = int(min(o.Limit, mergeRows))
	}
	p.selectsFirst = !s.short && o.Limit > 0 && o.Limit <= selectedRowsMax
	depth := int64(max(1, overlap(s.disks)))
	s.planBlocks(p, memory/2, depth)
	p.aheadBytes = p.blockBytes
	if s.short { // files are read only once
		return p, nil
	}
	open, err := s.openBytes()
	p.keepOpen = !o.Descending && depth*open <= memory/2
	if o.Descending {
		open = min(open, p.windowBytes)
	}
	if p.blockBytes < open/4 { // for a larger block, reopening the file costs less than spilling
		p.aheadBytes = min(4*open, aheadBlocksMax*p.blockBytes)
	}
	return p, err
}

// planBlocks divides memory among depth files. If their blocks would be too small, it adds levels of
// merges. Only one merge of each level runs at a time, and these divide half of the memory.
func (s *Scan) planBlocks(p *mergePlan, memory, depth int64) {
	p.fanIn = len(s.disks)
	p.shareBytes = max(1, memory/depth)
	p.blockBytes = p.shareBytes
	if depth <= fanInMin {
		return
	}
	least := max(blockColumnBytesMin*int64(len(s.fetch)), s.widest().RowBytes(s.fetch))
	if !s.short {
		least = max(least, blockBytesMin)
	}
	for levels := 2; p.blockBytes < least; levels++ {
		fanIn := int(math.Ceil(math.Pow(float64(len(s.disks)), 1/float64(levels))))
		block := memory / 2 / int64(levels*fanIn)
		if block <= p.blockBytes*3/2 {
			return
		}
		p.fanIn = fanIn
		p.blockBytes = block
		p.shareBytes = max(1, memory/2/depth)
	}
}

// openBytes estimates the memory of scanning one file, from the largest one and that with the largest
// rows. Reading the footers of all would make a short scan of a large tablet slow.
func (s *Scan) openBytes() (n int64, _ error) {
	if len(s.disks) == 0 {
		return 0, nil
	}
	largest := slices.MaxFunc(s.disks, func(a, b *disk.RowSet) int { return cmp.Compare(a.Parquet.Size, b.Parquet.Size) })
	for _, d := range []*disk.RowSet{largest, s.widest()} {
		file, err := d.Load()
		if err != nil {
			return 0, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(d.ID), err)
		}
		n = max(n, file.ScanBytes(s.fetch))
	}
	return n, nil
}

// widest returns the file with the largest rows.
func (s *Scan) widest() *disk.RowSet {
	return slices.MaxFunc(s.disks, func(a, b *disk.RowSet) int { return cmp.Compare(a.Summary.RowBytes, b.Summary.RowBytes) })
}

// overlap returns the maximum number of rowsets whose key bounds contain the same key.
func overlap(disks []*disk.RowSet) (most int) {
	least, greatest := make([][]byte, len(disks)), make([][]byte, len(disks))
	for i, d := range disks {
		least[i], greatest[i] = d.Summary.Least, d.Summary.Greatest
	}
	slices.SortFunc(least, bytes.Compare)
	slices.SortFunc(greatest, bytes.Compare)
	ended := 0
	for i, key := range least {
		for bytes.Compare(greatest[ended], key) < 0 {
			ended++
		}
		most = max(most, i+1-ended)
	}
	return most
}
