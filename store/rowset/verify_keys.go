package rowset

// Verifies a key file, without holding it in memory.

import (
	"bytes"
	"fmt"

	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/batch"
	"nyala/store/schema"
)

// verifyFilterBytes limits the part of a filter that is verified in one pass over the keys. It is
// enough for 13 million rows.
const verifyFilterBytes = 16 << 20

// verifySums checks every byte of the file against its checksum.
func (k *keysFile) verifySums(step Step) error {
	f, err := k.loadFooter(streaming)
	if err != nil {
		return err
	}
	err = k.readChecked(make([]byte, len(keysMagic)), 0, func(b []byte) error {
		if string(b) != keysMagic {
			return errNotKeys(k.size)
		}
		return nil
	})
	for i := 0; i < sectionCount && err == nil; i++ {
		step.take()
		_, err = k.sumPieces(f, i, streamBytes)
	}
	return err
}

// verifyKeys compares the key file with the rows. It holds filterBytes of the filter at a time.
func (r *RowSet) verifyKeys(step Step, filterBytes int) error {
	rows, err := newRowKeys(r)
	if err != nil {
		return err
	}
	defer rows.close()
	filter, err := r.keys.sumPieces(r.footer, sectionBloom, min(filterBytes, streamBytes))
	if err != nil {
		return err
	}

	// A key may hash to any part of the filter, so each part needs a pass over all keys.
	blocks := r.blocks(streaming)
	var keys keyList
	var hashes []uint64
	part := make(bloom.SplitBlockFilter, min(filterBytes, filter.size)/bloom.BlockSize)
	for at := 0; at < filter.size; at += filterBytes {
		part = part[:min(filterBytes, filter.size-at)/bloom.BlockSize]
		if err := filter.read(part.Bytes(), at); err != nil {
			return err
		}

		// Only the first pass also compares the keys with the rows of the Parquet file.
		for block := range r.footer.blockCount() {
			step.take()
			if err = blocks.decode(block, &keys); err == nil && at == 0 {
				err = rows.compare(blocks.index, block, &keys)
			}
			if err != nil {
				return err
			}

			// The subtraction wraps around for a block before this part, so one comparison skips
			// the keys of all other parts.
			hashes = keys.appendHashes(hashes[:0])
			for i, hash := range hashes {
				if b := filterBlock(hash, filter.size) - uint64(at/bloom.BlockSize); b < uint64(len(part)) && !part[b].Check(uint32(hash)) {
					return corrupt("row %d: got a Bloom filter without its key %x, want all keys in it", block*keyBlockRows+i, keys.at(i))
				}
			}
		}
	}

	if f, first := r.footer, blocks.index.first(0); !bytes.Equal(f.lo, first) || !bytes.Equal(f.hi, rows.last) {
		return corrupt("footer: got keys from %x to %x, want %x to %x", f.lo, f.hi, first, rows.last)
	}
	return nil
}

// rowKeys encodes the keys of a Parquet file in order.
type rowKeys struct {
	schema    *schema.Schema
	scan      *Scan
	times     *timeReader
	keys      *batch.Keys
	at, count int    // in keys
	last      []byte // the last key of the previous block
	lastID    uint64 // of the previous row's insert time
}

func newRowKeys(r *RowSet) (k *rowKeys, err error) {
	s := r.Schema()
	k = &rowKeys{schema: s, keys: batch.NewKeys(s)}
	columns := make([]schema.Column, len(s.Key))
	for i, position := range s.Key {
		columns[i] = s.Columns[position]
	}
	if k.times, err = r.keys.readTimes(streaming); err != nil {
		return nil, err
	}
	if k.scan, err = r.Scan(ScanOptions{Columns: columns}); err != nil {
		k.times.free()
		return nil, err
	}
	return k, nil
}

func (k *rowKeys) close() {
	k.scan.Close()
	k.times.free()
}

func (k *rowKeys) nextBatch() error {
	b, err := k.scan.Next()
	if err != nil {
		return err
	}
	all := batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, len(k.schema.Columns))}
	for i, position := range k.schema.Key {
		all.Columns[position] = b.Columns[i]
	}
	k.keys.Reset()
	k.keys.Append(&all, 0, b.Rows)
	k.at, k.count = 0, b.Rows
	return nil
}

// compare checks the keys of the next block.
func (k *rowKeys) compare(x *keyIndex, block int, keys *keyList) error {
	first := block * keyBlockRows
	last := k.last
	ids, err := k.times.idsOf(first, first+len(keys.ends))
	if err != nil {
		return err
	}
	for i, id := range ids {
		if k.at == k.count {
			if err := k.nextBatch(); err != nil {
				return fmt.Errorf("row %d: %w", first+i, err)
			}
		}
		key, want := keys.at(i), k.keys.At(k.at)
		if c := bytes.Compare(last, key); !bytes.Equal(key, want) || c > 0 || (c == 0 && k.lastID > id) {
			return corrupt("row %d: got key %x, want %x as in the Parquet file, and in order after %x", first+i, key, want, last)
		}
		last = key
		k.lastID = id
		k.at++
	}
	k.last = append(k.last[:0], last...)
	if !bytes.Equal(x.first(block), keys.at(0)) {
		return corrupt("key index: block %d: got first key %x, want %x", block, x.first(block), keys.at(0))
	}
	return nil
}
