package manifest

// Manifest deltas, which encode a manifest as changes to the previous one in the file.

import (
	"encoding/binary"
	"fmt"
	"slices"

	"nyala/store/batch"
)

// manifestVersionChanges is the version of a delta record, chosen well above those of full
// manifests. An older release rejects it as too new. Using a different magic instead would make
// that release treat the record as torn, and fall back to an older manifest.
//
//	1  version: 100    3  zero
//	   the manifest up to its rowsets (manifest.go)
//	4  rowsets removed    4  rowsets added    then both as in a Compact, with the ids
//	4  rowsets with new details, in manifest order, each:
//	     8  id
//	        the details since the previous record (listing.go)
//
// Deltas occur only in a tablet's own file. Other replicas receive full manifests. A rowset stays
// as cold as it was, so an Offload writes a full manifest.
const manifestVersionChanges = 100

func isChanges(body []byte) bool { return len(body) > 0 && body[0] == manifestVersionChanges }

// manifestBase is the part of a manifest that is needed to encode the next one as a delta. Its
// rowsets include all deletions up to its timestamp, so the delta needs only later ones.
type manifestBase struct {
	timestamp     Timestamp
	rowsets       []uint64 // ids
	committed     uint64   // no deletion file is newer
	deletionFiles bool
}

// base returns the manifestBase of a manifest that includes its rowsets.
func (m *Manifest) base() manifestBase {
	out := manifestBase{timestamp: m.Timestamp, committed: m.Committed, deletionFiles: m.DeletionFiles}
	for _, r := range m.RowSets {
		out.rowsets = append(out.rowsets, r.ID)
	}
	return out
}

// appendChanges encodes the delta from before to m.
func (m *Manifest) appendChanges(b []byte, before manifestBase) []byte {
	le := binary.LittleEndian
	b = m.appendHead(append(b, manifestVersionChanges, 0, 0, 0))

	// Rowsets keep their order, and new ones come last. So one pass over the old ids finds those
	// that are gone, and leaves kept at the first new rowset.
	kept := 0
	var gone []uint64
	for _, id := range before.rowsets {
		if kept < len(m.RowSets) && m.RowSets[kept].ID == id {
			kept++
		} else {
			gone = append(gone, id)
		}
	}
	var fresh []Added
	for _, listed := range m.RowSets[kept:] {
		fresh = append(fresh, listed.Added)
	}
	b = AppendReplaced(b, gone, fresh)

	// Only the rowsets with new details are listed, so their number is filled in afterwards. The id
	// of any other one is appended too, but b does not advance over it.
	countAt := len(b)
	count := uint32(0)
	b = le.AppendUint32(b, 0)
	for i := range m.RowSets {
		rowSet := &m.RowSets[i]
		known := &before
		if i >= kept {
			known = nil
		}
		if more, changed := m.appendDetails(le.AppendUint64(b, rowSet.ID), rowSet, known); changed {
			b = more
			count++
		}
	}
	le.PutUint32(b[countAt:], count)
	return b
}

// next decodes a record, which is either a full manifest or a delta from m. m must not be used
// afterwards.
func (m *Manifest) next(body []byte) (*Manifest, error) {
	if !isChanges(body) {
		return Parse(body)
	}
	if m == nil {
		return nil, fmt.Errorf("store: manifest: got a delta without a preceding manifest: %w", batch.ErrCorrupt)
	}

	r := NewDecoder(body)
	r.take(4)
	out, err := r.head()
	if err != nil {
		return nil, err
	}

	// The removals and additions come first, because the details may refer to a new rowset. They
	// are in manifest order, so the search for each id continues from the previous one.
	out.RowSets = r.changedRowSets(m.RowSets)
	for i, n := 0, r.Count(12); n > 0 && r.err == nil; n-- {
		id := r.Uint64()
		for i < len(out.RowSets) && out.RowSets[i].ID != id {
			i++
		}
		if i == len(out.RowSets) {
			r.err = fmt.Errorf("deletions in rowset %d, which is missing or out of order", id)
			break
		}
		r.details(out, &out.RowSets[i])
	}

	// Every rowset must have a summary if the deletions are in files, and none may have one
	// otherwise.
	for _, rowSet := range out.RowSets {
		if r.err == nil && (rowSet.Summary != nil) != out.DeletionFiles {
			r.err = fmt.Errorf("rowset %d lacks the details of this version", rowSet.ID)
		}
	}
	return out, r.End("manifest")
}

// changedRowSets applies a delta's removals and additions to rowsets.
func (r *Decoder) changedRowSets(rowsets []Listing) []Listing {
	gone, fresh := r.Replaced()
	for _, id := range gone {
		i := slices.IndexFunc(rowsets, func(s Listing) bool { return s.ID == id })
		if i < 0 {
			r.err = fmt.Errorf("removed rowset %d does not exist", id)
			return nil
		}
		rowsets = slices.Delete(rowsets, i, i+1)
	}
	for _, a := range fresh {
		rowsets = append(rowsets, NewListing(a))
	}
	return rowsets
}
