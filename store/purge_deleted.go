package store

// Widens a purge, so that it removes all versions of a deleted row or none.

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// versionSearch finds the rowsets that share a deleted row with those that a purge rewrites. A rewrite
// drops all dead rows. If that left an older version with other values elsewhere, a later purge of that
// row would match nothing, and report success.
type versionSearch struct {
	tablet            *Tablet
	exempt, rewritten []*diskRowSet
	last              []byte // the key that was followed last
}

// widen moves rowsets from exempt to rewritten. A purge also drops the dead rows of mems.
func (v *versionSearch) widen(ctx context.Context, mems []memView) (err error) {
	follow := func(key []byte) bool {
		err = cmp.Or(err, ctx.Err(), v.follow(key))
		return err == nil && v.mayGrow()
	}
	for i := 0; i < len(mems) && v.mayGrow(); i++ {
		for key := range mems[i].deadKeys(v.tablet.spec.Schema) {
			if !follow(key) {
				return err
			}
		}
	}
	for i := 0; i < len(v.rewritten) && err == nil && v.mayGrow(); i++ {
		dead := v.rewritten[i].deadAt(endOfTime)
		failed := v.rewritten[i].EachKey(nil, nil, false, func(row uint32) bool { return !dead.has(row) }, follow)
		err = cmp.Or(err, failed, dead.err)
	}
	return err
}

func (v *versionSearch) mayGrow() bool {
	return slices.ContainsFunc(v.exempt, func(d *diskRowSet) bool { return d.deadRows() > 0 })
}

// follow takes the rowsets with a version of key out of the exemption, unless the row still exists.
func (v *versionSearch) follow(key []byte) error {
	if bytes.Equal(key, v.last) {
		return nil
	}
	v.last = append(v.last[:0], key...)
	if exists, err := v.exists(key); exists || err != nil {
		return err
	}
	for i, d := range slices.Backward(v.exempt) {
		if found, err := d.hasKey(key); err != nil {
			return err
		} else if found {
			v.rewritten, v.exempt = append(v.rewritten, d), slices.Delete(v.exempt, i, i+1)
		}
	}
	return nil
}

func (v *versionSearch) exists(key []byte) (bool, error) {
	s, err := v.tablet.Scan(ScanOptions{Keys: [][]byte{key}})
	if err != nil {
		return false, err
	}
	defer s.Close()
	if _, err := s.Next(); err != io.EOF {
		return true, err
	}
	return false, nil
}

// deadKeys yields the keys of the rows that were once visible and are dead.
func (m *memView) deadKeys(s *schema.Schema) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		keys := batch.NewKeys(s)
		for _, b := range m.batches {
			for row := range b.rows.Rows {
				if m.deletions.at(b.first+uint32(row)) <= b.insertTime {
					continue
				}
				keys.Reset()
				keys.Append(b.rows, row, row+1)
				if !yield(keys.At(0)) {
					return
				}
			}
		}
	}
}
