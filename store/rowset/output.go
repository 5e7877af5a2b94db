package rowset

// Writes a file in aligned 1 MiB blocks and hashes them, or streams it to an io.Writer.

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"sync"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// FileInfo is what a manifest records about a file.
type FileInfo struct {
	Size   int64
	Hash   Hash
	SHA256 [sha256.Size]byte // only if Options.SHA256 is set
}

// output buffers writes into 1 MiB blocks, aligned in the file and in memory for direct I/O. It
// hashes each block while that is in the CPU cache.
type output struct {
	file   io.WriterAt
	block  []byte // nil between finish and the next reset
	off    int64  // file offset of the block
	hasher *Hasher
	sha    hash.Hash // nil unless requested
	err    error
}

// Block is a write buffer that is aligned for direct I/O.
type Block [hashBlock]byte

// blocks is shared by all writers, because there is one per schema and worker, and each writes only
// occasionally.
var blocks = sync.Pool{New: func() any { return (*Block)(vfs.AlignedBytes(hashBlock)) }}

// TakeBlock returns a block with arbitrary content. Pass it to ReturnBlock once it is no longer
// referenced.
func TakeBlock() *Block { return blocks.Get().(*Block) }

// ReturnBlock returns a block from TakeBlock to the pool.
func ReturnBlock(b *Block) { blocks.Put(b) }

func newOutput() *output { return &output{hasher: NewHasher()} }

func (o *output) reset(f io.WriterAt, withSHA bool) {
	if o.block == nil {
		o.block = TakeBlock()[:]
	}
	o.file = f
	o.block = o.block[:0]
	o.off = 0
	o.err = nil
	o.sha = nil
	o.hasher.Reset()
	if withSHA {
		o.sha = sha256.New()
	}
}

// size returns the number of bytes put so far.
func (o *output) size() int64 { return o.off + int64(len(o.block)) }

// put appends bytes to the file. The first error is sticky, and finish returns it.
func (o *output) put(p []byte) {
	for len(p) > 0 && o.err == nil {
		n := min(cap(o.block)-len(o.block), len(p))
		o.block = append(o.block, p[:n]...)
		p = p[n:]
		if len(o.block) == cap(o.block) {
			o.flush()
		}
	}
}

func (o *output) flush() {
	if len(o.block) == 0 || o.err != nil {
		return
	}
	if _, err := o.file.WriteAt(o.block, o.off); err != nil {
		o.err = fmt.Errorf("rowset: write at %d: %w", o.off, err)
		return
	}
	o.hasher.Write(o.block)
	if o.sha != nil {
		o.sha.Write(o.block)
	}
	o.off += int64(len(o.block))
	o.block = o.block[:0]
}

// finish writes the buffered bytes. It neither syncs nor closes the file.
func (o *output) finish() (FileInfo, error) {
	o.flush()
	ReturnBlock((*Block)(o.block[:hashBlock]))
	o.block = nil
	if o.err != nil {
		return FileInfo{}, o.err
	}
	info := FileInfo{Size: o.off, Hash: o.hasher.Sum()}
	if o.sha != nil {
		o.sha.Sum(info.SHA256[:0])
	}
	return info, nil
}

// streamFile is the destination of a Stream, which writes sequentially.
type streamFile interface {
	io.WriterAt
	io.Closer
	Sync() error
}

// NewStreamTo starts a Parquet file that is written to w in 1 MiB pieces. It never closes w.
func NewStreamTo(w io.Writer, s *schema.Schema, o Options) (*Stream, error) {
	return newStream(s, o, func() (streamFile, error) { return inOrder{w}, nil })
}

type inOrder struct{ w io.Writer }

func (o inOrder) WriteAt(b []byte, _ int64) (int, error) { return o.w.Write(b) }
func (inOrder) Sync() error                              { return nil }
func (inOrder) Close() error                             { return nil }

// Size returns the size in bytes of the row groups written so far.
func (s *Stream) Size() int64 { return s.parquet.out.size() }
