package rowset

// Key hashes and selective lookups, for a tablet's key directory.

import (
	"bytes"
	"fmt"

	"nyala/store/batch"
	"nyala/store/schema"
)

// AppendBlockHashes appends the hashes of one block's keys, as AppendHashes computes them. block
// must be in [0, KeyBlocks()).
func (r *RowSet) AppendBlockHashes(dst []uint64, block int) ([]uint64, error) {
	k := r.keys.Load()
	blocks := newBlockReader()
	defer blocks.free()
	b, err := blocks.at(k, block)
	if err == nil {
		err = b.each(func(_ int, key []byte) error {
			dst = append(dst, schema.HashBytes(key))
			return nil
		})
	}
	if err != nil {
		return dst, fmt.Errorf("rowset: %s: block %d: %w", k.name, block, err)
	}
	return dst, nil
}

// KeyBlocks returns the number of key blocks.
func (r *RowSet) KeyBlocks() int { return r.keys.Load().count }

// LookupSome is like LookupAll for the keys at the given positions, which are likely to be present.
// It is fastest if they are ascending.
func (r *RowSet) LookupSome(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit) ([]Hit, error) {
	return r.keys.Load().lookupSome(keys, hashes, at, hits)
}

func (k *keysFile) lookupSome(keys *batch.Keys, hashes []uint64, at []uint32, hits []Hit) ([]Hit, error) {
	near := 0
	blocks := newBlockReader()
	defer blocks.free()
	for _, i := range at {
		if k.blocks == nil && !k.mayContain(hashes[i]) { // for resident keys, the filter costs more than it saves
			continue
		}
		if near > 0 && bytes.Compare(k.first(near), keys.At(int(i))) >= 0 {
			near = 0 // the keys do not ascend
		}
		var err error
		if hits, near, err = k.appendHit(hits, keys, i, near, blocks); err != nil {
			return hits, err
		}
	}
	return hits, nil
}
