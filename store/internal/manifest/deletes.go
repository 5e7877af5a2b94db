package manifest

// What a manifest records about deletes and purges.

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// DeleteRecord has the times of a tablet's latest deletes, or 0. Apply raises them for entries of
// batch.ThirdSemantics, and the manifest stores them.
//
// It needs no keys. A deleted row or a delete marker stays in its rowset, with its delete time, until the
// horizon passes that time. Until then, every replica finds the same trace of the delete by its key.
type DeleteRecord struct {
	Last Timestamp // any delete
	// Traceless is a delete that has left no trace, because its key had no row that a reader could see.
	Traceless Timestamp
	// Unmarked is a delete that has left no marker, so that only its dead row has the version.
	Unmarked Timestamp
	// Truncated is a truncation. The versions of the rows that were dead by then keep nothing out, because
	// a source table is often truncated in order to load older rows again.
	Truncated Timestamp
	// Unseen is a delete or an expiry of a row that the same entry has written. No file gets that row, so
	// its earlier versions are Remnants.
	Unseen Timestamp
}

func (d DeleteRecord) appendTo(b []byte) []byte {
	for _, at := range [...]Timestamp{d.Last, d.Traceless, d.Unmarked, d.Truncated, d.Unseen} {
		b = binary.LittleEndian.AppendUint64(b, uint64(at))
	}
	return b
}

func (r *Decoder) deleteRecord() (d DeleteRecord) {
	for _, at := range [...]*Timestamp{&d.Last, &d.Traceless, &d.Unmarked, &d.Truncated, &d.Unseen} {
		*at = int64(r.Uint64())
	}
	return d
}

// Purge is what all purges so far demand of a tablet. The log determines it.
//
// It lists the rowsets to leave alone, not those to rewrite: a flush or a compaction may move a row to
// a file that nobody has searched. It cannot list the keys, because they must leave the disk too.
type Purge struct {
	At     Timestamp // rows that were dead at this time must leave the files
	exempt []uint64  // except for the rowsets with these fingerprints; sorted, and copy-on-write
}

// Exempts reports whether no purge so far needs a rowset rewritten.
func (p Purge) Exempts(a Added) bool {
	_, found := slices.BinarySearch(p.exempt, a.Fingerprint())
	return found
}

// With adds a purge that exempts some rowsets. basis is the Digest of the purges that its search has
// seen. If another one began since, only what both exempt stays exempt.
func (p Purge) With(at Timestamp, exempt []uint64, basis uint64) Purge {
	if basis != p.Digest() {
		exempt = Intersection(exempt, p.exempt)
	}
	return Purge{At: max(p.At, at), exempt: exempt}
}

// Digest identifies p, so that With can tell whether a search has seen it.
func (p Purge) Digest() uint64 {
	return xxhash.Sum64(AppendFingerprints(binary.LittleEndian.AppendUint64(nil, uint64(p.At)), p.exempt))
}

// Intersection returns the fingerprints that are in both sorted lists.
func Intersection(a, b []uint64) (both []uint64) {
	for _, n := range a {
		if _, found := slices.BinarySearch(b, n); found {
			both = append(both, n)
		}
	}
	return both
}
