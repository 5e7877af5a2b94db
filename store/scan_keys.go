package store

// Narrows a scan to certain primary keys, or to a range of them.

import (
	"bytes"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// derivedBytesMax limits the memory of the keys that are derived from predicates. They are the product
// of several lists, which may be far larger than the request.
const derivedBytesMax = 1 << 20

// bindKeys sets s.keys from the options, or else from the predicates. It returns the predicates
// that the keys do not already imply.
//
// With a key of (a, b), "a = 1 and b in (2, 3)" becomes two keys, and no predicate remains. "a = 1
// and b > 2" becomes a range, and both remain.
func (s *Scanner) bindKeys(table *schema.Schema, o *ScanOptions) ([]rowset.Predicate, error) {
	s.keys = rowset.KeySet{Keys: o.Keys, From: o.From, To: o.To}
	if o.Keys != nil {
		width := table.KeyWidth()
		for i, key := range o.Keys {
			if (width > 0 && len(key) != width) || (i > 0 && bytes.Compare(o.Keys[i-1], key) >= 0) {
				return nil, fmt.Errorf("scan of key %d: got %x, want complete keys in ascending order", i, key)
			}
		}
		return o.Where, nil
	}

	// Each key column extends the prefixes by the values that a predicate lists for it. An equality
	// is preferred, because it does not multiply them.
	prefixes := [][]byte{nil}
	rest := o.Where
	for _, position := range table.Key {
		column := &table.Columns[position]
		i := slices.IndexFunc(rest, func(p rowset.Predicate) bool { return isKeyPredicate(column, &p) && p.Op == rowset.Equal })
		if i < 0 {
			i = slices.IndexFunc(rest, func(p rowset.Predicate) bool { return isKeyPredicate(column, &p) && p.Op == rowset.In })
		}
		var longer [][]byte
		if i >= 0 {
			longer = extendKeys(prefixes, column.Type, rest[i].Values)
		}

		// A column without such values, or with too many, leaves only a range. That may include
		// keys between the prefixes, so all predicates must still be checked.
		if longer == nil {
			s.bindRange(column, prefixes, rest)
			return o.Where, nil
		}
		prefixes = longer
		rest = slices.Concat(rest[:i], rest[i+1:])
	}
	s.keys.Keys = prefixes
	return rest, nil
}

// hasSmallLimit reports whether an ordered scan ends after a few rows of each file.
func hasSmallLimit(table *schema.Schema, o *ScanOptions, where []rowset.Predicate) bool {
	return o.Ordered && o.Limit > 0 && o.Limit <= shortScanRows && onlyBounds(table, where)
}

// onlyBounds reports whether the predicates only bound a prefix of the key. Any other may reject most rows, so
// that a scan is long despite its limit.
func onlyBounds(table *schema.Schema, where []rowset.Predicate) bool {
	for _, position := range table.Key {
		id := table.Columns[position].ID
		fixed := false
		where = slices.DeleteFunc(slices.Clone(where), func(p rowset.Predicate) bool {
			fixed = fixed || (p.Column == id && p.Op == rowset.Equal)
			return p.Column == id
		})
		if !fixed {
			break
		}
	}
	return len(where) == 0
}

// isKeyPredicate reports whether p compares c with values that have a key encoding.
func isKeyPredicate(c *schema.Column, p *rowset.Predicate) bool {
	if p.Column != c.ID || len(p.Values) == 0 || (len(p.Values) > 1 && p.Op != rowset.In) {
		return false
	}
	unused := 64 - 8*c.Type.Width()
	return !slices.ContainsFunc(p.Values, func(v schema.Value) bool {
		overflows := c.Type.Integral() && (v.High != 0 || v.Int<<unused>>unused != v.Int)
		return v.Null || overflows || (c.Type.Kind == schema.UUID && len(v.Bytes) != 16)
	})
}

// extendKeys returns each prefix followed by each value, ascending and distinct, or nil if they
// exceed derivedBytesMax.
func extendKeys(prefixes [][]byte, t schema.Type, values []schema.Value) [][]byte {
	const overhead = 24 // a slice header
	count := min(len(prefixes)*len(values), derivedBytesMax/overhead)
	keys := make([][]byte, 0, count)
	buf := make([]byte, 0, count*t.Width())
	for _, prefix := range prefixes {
		for _, v := range values {
			at := len(buf)
			buf = schema.AppendKeyValue(append(buf, prefix...), t, v)
			keys = append(keys, slices.Clip(buf[at:]))
			if len(buf)+overhead*len(keys) > derivedBytesMax {
				return nil
			}
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal)
}

// bindRange narrows the scan to the keys that begin with one of the ascending prefixes, and
// continue with a value of c that the predicates may accept.
func (s *Scanner) bindRange(c *schema.Column, prefixes [][]byte, where []rowset.Predicate) {
	narrow := func(from, to []byte) {
		if bytes.Compare(from, s.keys.From) > 0 {
			s.keys.From = from
		}
		if to != nil && (s.keys.To == nil || bytes.Compare(to, s.keys.To) < 0) {
			s.keys.To = to
		}
	}
	s.implied = s.keys.All()
	first, last := slices.Clip(prefixes[0]), slices.Clip(prefixes[len(prefixes)-1])
	narrow(first, rowset.AfterPrefix(last))
	for _, p := range where {
		if !isKeyPredicate(c, &p) {
			continue
		}
		switch p.Op {
		case rowset.GreaterEqual:
			narrow(schema.AppendKeyValue(first, c.Type, p.Values[0]), nil)
		case rowset.Greater:
			narrow(rowset.AfterPrefix(schema.AppendKeyValue(first, c.Type, p.Values[0])), nil)
		case rowset.Less:
			narrow(nil, schema.AppendKeyValue(last, c.Type, p.Values[0]))
		case rowset.LessEqual:
			narrow(nil, rowset.AfterPrefix(schema.AppendKeyValue(last, c.Type, p.Values[0])))
		}
	}
}

// smallBatchRows is the mean batch size below which comparing the keys of a MemRowSet costs less
// than evaluating predicates on each batch.
const smallBatchRows = 8

// narrow drops the rowsets and batches that have none of the scan's keys. It fails if a flush has
// released the keys of a MemRowSet since the snapshot.
func (s *Scanner) narrow(t *Tablet) (ok bool) {
	if s.keys.All() {
		return true
	}

	for i := range s.mems {
		// If the filter rejects the other rows anyway, a long scan of large batches is faster
		// without comparing keys.
		view := &s.mems[i]
		end := view.endAt(s.at)
		if s.implied && !s.short && int(end) > smallBatchRows*len(view.batches) {
			continue
		}

		// The keys and the index are built on demand. The index leads only to the row that a reader
		// can see, so a scan of dead rows compares all keys instead.
		if end > 0 { // a sleeping tablet has no rows, and no Apply to block
			view.of.NeedKeys(t.withTurn)
		}
		indexed := s.keys.Keys != nil && !s.dead && end > 0
		if indexed {
			view.of.NeedIndex(t.withTurn)
		}
		rows, ok := view.of.RowsWith(&s.keys, end, indexed)
		if !ok {
			return false
		}
		view.narrow(rows)
	}

	s.dropRowSets(func(rowSet *disk.RowSet) bool {
		if s.keys.Keys == nil {
			return !s.keys.Overlaps(rowSet.Summary.Least, rowSet.Summary.Greatest)
		}
		keys := s.keys.Between(rowSet.Summary.Least, rowSet.Summary.Greatest)
		return !slices.ContainsFunc(keys, func(key []byte) bool { return rowSet.Ranges.MayContain(t.spec.Schema, key) })
	})
	return true
}

// locate returns the rows of d that have the scan's keys. An ordered scan remembers them, because
// it may open d many times.
func (s *Scanner) locate(d *disk.RowSet) (rows rowset.Spans, err error) {
	rows, ok := s.located[d]
	if ok {
		return rows, nil
	}
	if d.IsCold() && !s.trying {
		if err := s.locateCold(d); err != nil {
			return nil, err
		}
		return s.located[d], nil
	}
	if s.trying {
		rows, err = d.TryLocate(&s.keys)
	} else {
		rows, err = d.Locate(&s.keys)
	}
	if err == rowset.ErrNotCached {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("store: rowset %d: %w", d.ID, err)
	}
	if s.located != nil {
		s.located[d] = rows
	}
	return rows, nil
}

// locateCold adds d and the scan's next cold rowsets to s.located. It searches them at the same time, so that
// a get waits as long for all as for one.
func (s *Scanner) locateCold(d *disk.RowSet) error {
	disks := []*disk.RowSet{d}
	for _, other := range s.disks {
		if _, done := s.located[other]; other.IsCold() && other != d && !done && len(disks) < coldReads {
			disks = append(disks, other)
		}
	}
	found := make([]rowset.Spans, len(disks))
	var searches errgroup.Group
	for i, d := range disks {
		searches.Go(func() (err error) {
			if found[i], err = d.Locate(&s.keys); err != nil {
				return fmt.Errorf("store: rowset %d: %w", d.ID, err)
			}
			return nil
		})
	}
	if err := searches.Wait(); err != nil {
		return err
	}
	if s.located == nil {
		s.located = map[*disk.RowSet]rowset.Spans{}
	}
	for i, d := range disks {
		s.located[d] = found[i]
	}
	return nil
}
