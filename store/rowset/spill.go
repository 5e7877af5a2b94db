package rowset

// Buffers that overflow into a temporary file.

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"

	"nyala/store/vfs"
)

// SpillSuffix ends the name of the only temporary file that a merge may create for an output. The
// merge removes it, unless the process dies.
const SpillSuffix = ".spill"

// spillBytes is the size at which a buffer is spilled.
const spillBytes = 512 << 10

// spillFile holds the parts of a key file that follow its filter and its index, until those are
// complete. It is created at the first write, and never synced.
type spillFile struct {
	fsys  vfs.FS
	name  string
	after int // spillBytes, except in tests
	file  vfs.File
	size  int64
}

func (f *spillFile) append(b []byte) (section, error) {
	if f.file == nil {
		file, err := f.fsys.Create(f.name)
		if err != nil {
			return section{}, err
		}
		f.file = file
	}
	s := section{f.size, int64(len(b)), crc32.Checksum(b, castagnoli)}
	f.size += s.size
	_, err := f.file.WriteAt(b, s.off)
	return s, err
}

func (f *spillFile) remove() error {
	if f.file == nil {
		return nil
	}
	return errors.Join(f.file.Close(), f.fsys.Remove(f.name))
}

// spillBuffer is a sequence of bytes. Its user appends to data.
type spillBuffer struct {
	to      *spillFile // nil keeps everything in memory
	spilled []section
	size    int // of spilled
	data    []byte
}

func (b *spillBuffer) reset(to *spillFile) { *b = spillBuffer{to: to, data: b.data[:0]} }

func (b *spillBuffer) spillIfFull() error {
	if b.to == nil || len(b.data) < b.to.after {
		return nil
	}
	s, err := b.to.append(b.data)
	if err != nil {
		return fmt.Errorf("rowset: %s: %w", b.to.name, err)
	}
	b.spilled = append(b.spilled, s)
	b.size += len(b.data)
	b.data = b.data[:0]
	return nil
}

// each calls take with all bytes, split where they were spilled.
func (b *spillBuffer) each(take func([]byte)) error {
	var buf []byte
	for _, s := range b.spilled {
		buf = grow(buf, int(s.size))
		if err := cmp.Or(readAt(b.to.file, buf, s.off), s.check(buf)); err != nil {
			return fmt.Errorf("rowset: %s: %w", b.to.name, err)
		}
		take(buf)
	}
	take(b.data)
	return nil
}
