package store

// Lets the leader read the cold rows that an entry needs before it proposes the entry.

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Prefetch reads what Apply will need of the cold rowsets into the cache. The leader calls it before it
// proposes an entry, and rejects the entry for now if it fails.
//
// A recent success of another request would not do. In a table that gets late rows all the time, one of them
// would be proposed at the start of each outage. Its tablet would then wait on all replicas, and not even its
// local and cached rows could be read. Now only followers wait.
//
// This is a precaution, on which no result depends: Apply reads whatever is not in the cache.
func (t *Tablet) Prefetch(entry []byte) error {
	if !looksUpKeys(entry) || t.anyCold() == nil {
		return nil
	}
	if err := t.checkColdWrite(entry); err != nil { // the entry may have queued behind one that has failed
		return err
	}
	var s Scanner
	var columns []schema.Column
	s.keys.Keys, columns = t.wantedBy(aligned(entry))
	if len(s.keys.Keys) == 0 {
		return nil
	}
	slices.SortFunc(s.keys.Keys, bytes.Compare)
	s.keys.Keys = slices.CompactFunc(s.keys.Keys, bytes.Equal)
	_, err := t.holdAll(&s, 0)
	defer disk.ReleaseAll(s.disks)
	for _, d := range s.disks {
		if err == nil && d.IsCold() {
			err = s.prefetchRows(d, columns)
		}
	}
	if errors.Is(err, ErrColdUnavailable) {
		return err
	}
	return nil // Apply handles the damage of a local file
}

// wantedBy returns the keys that an entry looks up, and the columns that it may read of their rows. A closed
// tablet is no exception, because an Open may be in the log ahead of the entry.
func (t *Tablet) wantedBy(entry []byte) (keys [][]byte, columns []schema.Column) {
	t.mu.RLock()
	table := t.mu.schema
	t.mu.RUnlock()

	// An entry that cannot be parsed needs nothing, because Apply will look up none of its keys.
	var wanted func(position int) bool
	switch header, body, err := batch.Open(entry); {
	case err != nil:
		return nil, nil
	case header.Kind == batch.KindErase:
		erase, err := parseErase(body)
		if err != nil || !haveWidth(erase.Keys, table.KeyWidth()) {
			return nil, nil
		}

		// An Erase reads values only to expire rows: their times, and the keys and versions from
		// which it builds their markers.
		mayLeaveMarkers := erase.Expired != Cutoff{} && table.VersionColumn() >= 0
		keys = erase.Keys
		wanted = func(i int) bool {
			if table.Columns[i].ID == erase.Expired.Column {
				return true
			}
			return mayLeaveMarkers && (i == table.VersionColumn() || slices.Contains(table.Key, i))
		}
	default:
		write, err := batch.ParseSparse(entry)
		if err != nil || write.Truncates() {
			return nil, nil
		}

		// A Write that keeps or tests stored values may read any column. Otherwise it needs only
		// the version, and for an insert the time that shows whether the stored row has expired.
		keys = t.keysOf(write)
		readsRows := write.Partial() || write.Has(batch.Merge) || write.Clauses != nil || write.Expiry.Late ||
			table.CellVersionsColumn() >= 0
		wanted = func(i int) bool {
			return readsRows || i == table.VersionColumn() || (table.Columns[i].ID == write.Expiry.Column && write.Has(batch.Insert))
		}
	}

	for i := range table.Columns {
		if wanted(i) {
			columns = append(columns, table.Columns[i])
		}
	}
	return keys, columns
}

// keysOf returns the encoded keys of a Write, or none if Apply will reject it.
func (t *Tablet) keysOf(p *batch.Parsed) (list [][]byte) {
	t.mu.RLock()
	s := t.mu.schema
	fits := t.mu.fits(p)
	t.mu.RUnlock()
	if !fits || p.Batch.Rows == 0 {
		return nil
	}
	var keys batch.Keys
	keys.Begin(s)
	keys.Append(&p.Batch, 0, p.Batch.Rows)
	for i := range keys.Len() {
		list = append(list, keys.At(i))
	}
	return list
}

// prefetchRows reads the key blocks of the scan's keys in a rowset, and some columns of their rows.
func (s *Scanner) prefetchRows(d *disk.RowSet, columns []schema.Column) error {
	rows, err := s.locate(d)
	if err != nil || len(rows) == 0 || len(columns) == 0 {
		return err
	}
	file, err := d.Load()
	if err != nil {
		return err
	}
	for group := range slices.Chunk(columns, 2*groupColumns()) { // as in readStored, to bound the memory
		scan, err := file.Scan(rowset.ScanOptions{Columns: group, Only: rows, CachedDictionaries: true})
		if err != nil {
			return err
		}
		for err == nil {
			_, err = scan.Next()
		}
		scan.Close()
		if err != io.EOF {
			return err
		}
	}
	return nil
}
