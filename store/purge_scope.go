package store

// Narrows a purge to the files that have its keys, or rows that may have been versions of them.

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"nyala/store/internal/deletion"
)

// purgeOrder is what all purges so far demand of a tablet. The log determines it.
//
// It lists the rowsets to leave alone, not those to rewrite: a flush or a compaction may move a row to
// a file that nobody has searched. It cannot list the keys, because they must leave the disk too.
type purgeOrder struct {
	at     Timestamp // rows that were dead at this time must leave the files
	exempt []uint64  // except for the rowsets with these fingerprints; sorted, and copy-on-write
}

// Exemption lists the rowsets that a purge need not rewrite. The zero value exempts none.
type Exemption struct {
	RowSets []uint64 `json:"rowsets"` // sorted fingerprints
	Basis   uint64   `json:"basis"`   // digest of the earlier purges, which need none of them rewritten either
}

// And returns the exemption for the keys of both e and o.
func (e Exemption) And(o Exemption) Exemption {
	return Exemption{RowSets: intersection(e.RowSets, o.RowSets), Basis: o.Basis}
}

// Exempt returns the rowsets without any version of these encoded keys. Files are immutable, so they
// lack the keys on every replica, however far this one lags.
func (t *Tablet) Exempt(ctx context.Context, keys [][]byte) (Exemption, error) {
	t.mu.RLock()
	order := t.mu.purge
	t.mu.RUnlock()
	var held Scanner
	if _, err := t.holdAll(&held, 0); err != nil {
		return Exemption{}, err
	}
	defer releaseAll(held.disks)
	var without []*diskRowSet
	for _, d := range held.disks {
		found, err := d.hasAnyOf(ctx, keys)
		if err != nil {
			return Exemption{}, fmt.Errorf("store: tablet %d: rowset %s: %w", t.spec.ID, rowSetName(d.id), err)
		}
		if !found {
			without = append(without, d)
		}
	}
	return order.exemptionOf(without), nil
}

// Remnants describes the rows that were dead at a replica's horizon, and are still in its files.
//
// A search by value cannot tell whose they are. For example, Ann's row had her street, and a later
// version added her email. Once a compaction has dropped that version, nothing connects the street to
// the email. Only rows that were dead at the horizon are dropped, and their earlier versions died before
// them. So a purge by value removes all remnants, which no read can see anyway.
//
// The exception is a row that one entry has written and deleted, which a flush drops at once. If that
// has happened after the horizon, all rows that were dead by then are remnants, also those in memory.
type Remnants struct {
	Horizon   Timestamp `json:"horizon"`             // by which they were dead; 0 if there are none
	Exempt    Exemption `json:"exempt"`              // the rowsets without any
	InHistory bool      `json:"inHistory,omitempty"` // Horizon is after the replica's, so a purge drops delete markers
}

// Remnants reads no file. Call it after the search, because the horizon may advance during that.
func (t *Tablet) Remnants() Remnants {
	s := t.stateNow()
	horizon := max(s.horizon, s.deletes.unseen)
	inHistory := s.deletes.unseen > s.horizon
	without := slices.DeleteFunc(slices.Clone(s.disks), func(d *diskRowSet) bool { return d.anyDeadBy(horizon) })
	if len(without) == len(s.disks) && !inHistory {
		return Remnants{}
	}
	return Remnants{Horizon: horizon, Exempt: s.purge.exemptionOf(without), InHistory: inHistory}
}

// And returns the remnants of both replicas.
func (r Remnants) And(o Remnants) Remnants {
	switch {
	case r.Horizon == 0:
		return o
	case o.Horizon == 0:
		return r
	}
	return Remnants{Horizon: max(r.Horizon, o.Horizon), Exempt: r.Exempt.And(o.Exempt), InHistory: r.InHistory || o.InHistory}
}

// exemptionOf exempts those of the rowsets that no earlier purge has yet to rewrite.
func (p purgeOrder) exemptionOf(disks []*diskRowSet) Exemption {
	e := Exemption{Basis: p.digest()}
	for _, d := range disks {
		if !p.rewrites(d, deletion.EndOfTime) {
			e.RowSets = append(e.RowSets, d.fingerprint())
		}
	}
	slices.Sort(e.RowSets)
	return e
}

// hasAnyOf reports whether d has a row of one of the keys, live or dead.
func (d *diskRowSet) hasAnyOf(ctx context.Context, keys [][]byte) (bool, error) {
	for _, key := range keys {
		if found, err := d.hasKey(key); err != nil || found {
			return true, err
		}
	}
	return false, ctx.Err()
}

func (d *diskRowSet) hasKey(key []byte) (bool, error) {
	if !d.covers(key) {
		return false, nil
	}
	_, count, err := d.Lookup(key)
	return count > 0, err
}

// fingerprint identifies a rowset, even if a recovery from quorum loss has reused its id.
func (d *diskRowSet) fingerprint() uint64 {
	return d.id ^ binary.LittleEndian.Uint64(d.parquet.hash[:])
}

// rewrites reports whether d must be rewritten for a row that was dead at the horizon.
func (p purgeOrder) rewrites(d *diskRowSet, horizon Timestamp) bool {
	_, exempt := slices.BinarySearch(p.exempt, d.fingerprint())
	return !exempt && d.anyDeadBy(min(p.at, horizon))
}

// with adds a purge. If another one began since its search, only what both exempt stays exempt.
func (p purgeOrder) with(at Timestamp, e Exemption) purgeOrder {
	if e.Basis != p.digest() {
		e.RowSets = intersection(e.RowSets, p.exempt)
	}
	return purgeOrder{at: max(p.at, at), exempt: e.RowSets}
}

func (p purgeOrder) digest() uint64 {
	return xxhash.Sum64(appendFingerprints(binary.LittleEndian.AppendUint64(nil, uint64(p.at)), p.exempt))
}

func intersection(a, b []uint64) (both []uint64) {
	for _, n := range a {
		if _, found := slices.BinarySearch(b, n); found {
			both = append(both, n)
		}
	}
	return both
}

func appendFingerprints(b []byte, list []uint64) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(list)))
	for _, n := range list {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

func (r *reader) fingerprints() (list []uint64) {
	for range r.count(8) {
		list = append(list, r.u64())
	}
	return list
}
