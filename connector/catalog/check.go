package catalog

// Checks the invariants of a state.

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"nyala/store/vfs"
)

// File is the name of the catalog's file in its directory.
const File = fileName

// Check verifies the catalog's file in a directory. A missing file is not an error, because the
// node may not have saved yet.
func Check(fsys vfs.FS, dir string) []error {
	if _, err := readFile(fsys, path.Join(dir, fileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return []error{err}
	}
	return nil
}

// ReadDurable returns the log position that the catalog's file in a directory covers, or index 0 if
// there is no file.
func ReadDurable(fsys vfs.FS, dir string) (Durable, error) {
	data, err := vfs.ReadFile(fsys, path.Join(dir, fileName))
	if errors.Is(err, fs.ErrNotExist) {
		return Durable{}, nil
	}
	if err != nil {
		return Durable{}, fmt.Errorf("catalog: %w", err)
	}
	m, err := parseImage(data)
	return m.durable, err
}

// Check returns an error for each invariant that the state violates.
func (s *Snapshot) Check() []error {
	var faults []error
	fault := func(format string, args ...any) {
		faults = append(faults, fmt.Errorf("catalog: "+format, args...))
	}
	if s.Format < FirstFormat || s.Format > NewestFormat {
		fault("format %d, want at most %d: it was written by a newer nyala", s.Format, NewestFormat)
	}

	// The checks below find elements by binary search, so they cannot run if a list is not sorted.
	if !ascending(s.Nodes, func(n *Node) string { return n.Name }) ||
		!ascending(s.Connectors, func(c *Connector) string { return c.Name }) ||
		!ascending(s.Tables, tableID) || !ascending(s.Tablets, tabletID) {
		fault("a list is not sorted, or has a duplicate or nil element")
		return faults
	}

	// The partitions of an invalid table are not checked, because that needs its schema.
	names := map[string]bool{}
	owned := map[TabletID]*Table{}
	for _, table := range s.Tables {
		if table.ID == 0 || table.ID >= s.NextTable || names[table.Name] {
			fault("table %d %s: the id is not below %d, or the name is a duplicate", table.ID, table.Name, s.NextTable)
		}
		names[table.Name] = true
		if err := table.Validate(); err != nil {
			faults = append(faults, err)
			continue
		}
		s.checkPartitions(table, owned, fault)
		s.checkChange(table, fault)
	}

	// The tablets come after the tables, whose partitions have filled owned.
	for _, tablet := range s.Tablets {
		if tablet.ID == 0 || tablet.ID >= s.NextTablet {
			fault("tablet %d: the id is not below %d", tablet.ID, s.NextTablet)
		}
		isSystem := tablet.ID == SystemTablet
		if isSystem != (tablet.Table == 0) || (!isSystem && owned[tablet.ID] == nil) {
			fault("tablet %d: no partition of table %d has it", tablet.ID, tablet.Table)
		}
		s.checkReplicas(tablet, fault)
	}

	for _, connector := range s.Connectors {
		connector.check(fault)
	}
	s.checkDropped(fault)
	s.checkRebuild(fault)
	s.checkJobs(fault)
	s.checkRemoved(fault)
	s.checkCold(fault)
	return faults
}

func ascending[T any, K interface{ ~string | ~uint64 }](list []*T, of func(*T) K) bool {
	for i, e := range list {
		if e == nil || (i > 0 && of(list[i-1]) >= of(e)) {
			return false
		}
	}
	return true
}

// checkPartitions verifies that the partitions of a table and their tablets match. It records the
// table of each tablet in owned, which reveals a tablet that two partitions share.
func (s *Snapshot) checkPartitions(table *Table, owned map[TabletID]*Table, fault func(string, ...any)) {
	ranges := table.Schema.Range
	if ranges == nil && len(table.Partitions) != 1 {
		fault("table %s: %d partitions without a range, want 1", table.Name, len(table.Partitions))
	}
	if !slices.IsSorted(table.Refused) {
		fault("table %s: its rejected ranges are not sorted", table.Name)
	}

	// A dropped range keeps its tablets for historical reads, and they can never be woken.
	for _, dropped := range table.Dropped {
		for _, id := range dropped.Tablets {
			if tablet, ok := s.Tablet(id); !ok || owned[id] != nil || tablet.Asleep == nil || dropped.High > table.Floor {
				fault("table %s: tablet %d of a dropped range is missing, a duplicate, awake, or above the floor %d",
					table.Name, id, table.Floor)
			}
			owned[id] = table
		}
	}

	isAligned := func(p Partition) bool {
		return ranges.RangeOf(p.Low) == p.Low && p.High-p.Low == ranges.Every && p.High >= p.Low
	}
	for i, part := range table.Partitions {
		switch {
		case ranges == nil && (part.Low != 0 || part.High != 0):
			fault("table %s: partition [%d,%d) without a range", table.Name, part.Low, part.High)
		case ranges != nil && (!isAligned(part) || part.Low < table.Floor):
			fault("table %s: partition [%d,%d) is not aligned to %d, or below the floor %d",
				table.Name, part.Low, part.High, ranges.Every, table.Floor)
		case i > 0 && table.Partitions[i-1].High > part.Low:
			fault("table %s: partition [%d,%d) overlaps the previous one", table.Name, part.Low, part.High)
		}
		if _, rejected := slices.BinarySearch(table.Refused, part.Low); rejected {
			fault("table %s: partition [%d,%d) was rejected but exists", table.Name, part.Low, part.High)
		}

		// After SetBuckets, ranges may have different numbers of tablets, so the exact number is
		// unknown.
		if n := len(part.Tablets); n == 0 || n%table.Schema.Splits() != 0 || (table.LaterBuckets == 0 && n != table.rangeTablets()) {
			fault("table %s: partition [%d,%d) has %d tablets, want %d", table.Name, part.Low, part.High, n, table.rangeTablets())
		}

		for bucket, id := range part.Tablets {
			tablet, ok := s.Tablet(id)
			belongsHere := ok && tablet.Table == table.ID && tablet.Bucket == bucket && tablet.Low == part.Low && tablet.High == part.High
			if !belongsHere || owned[id] != nil {
				fault("table %s: partition [%d,%d) bucket %d: tablet %d is missing, a duplicate, or belongs elsewhere",
					table.Name, part.Low, part.High, bucket, id)
			}
			if ok && tablet.Schema > table.Newest().Version {
				fault("tablet %d: created with schema version %d, table %s has %d", id, tablet.Schema, table.Name, table.Newest().Version)
			}
			owned[id] = table
		}
	}
}

func (s *Snapshot) checkReplicas(t *Tablet, fault func(string, ...any)) {
	leader := false
	for i, r := range t.Replicas {
		if i > 0 && compareReplicas(t.Replicas[i-1], r) >= 0 {
			fault("tablet %d: its replicas are not sorted, or %s is a duplicate", t.ID, r.Member)
		}
		if t.ID != SystemTablet && r.Voter && !r.Leaving && len(t.Bootstrap) > 0 {
			if _, ok := s.Node(r.Node); !ok {
				fault("tablet %d: there is no node %s", t.ID, r.Node)
			}
		}
		leader = leader || r.Node == t.Leader
	}
	if !leader {
		fault("tablet %d: the preferred leader %s has no replica", t.ID, t.Leader)
	}
	for _, m := range t.Bootstrap {
		if _, ok := t.Replica(m); !ok {
			fault("tablet %d: the bootstrap member %s has no replica", t.ID, m)
		}
	}
}
