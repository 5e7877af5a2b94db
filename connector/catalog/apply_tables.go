package catalog

// Commands for tables and range partitions.

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"nyala/offsets/assert"
)

func tabletID(t *Tablet) TabletID { return t.ID }
func tableID(t *Table) TableID    { return t.ID }

func (cmd CreateTable) apply(c *change) Result {
	return cmd.create(c, c.view().Supports(featureColumnBounds))
}

// create creates the table. hasDefaultBounds is a parameter because the hidden table of a rebuild
// takes it from the old table, and not from the data format.
func (cmd CreateTable) create(c *change, hasDefaultBounds bool) Result {
	if err := cmd.Spec.Validate(); err != nil {
		return reject(Malformed, "%v", err)
	}
	if rejected := cmd.checkFeatures(c.view()); rejected.Err() != nil {
		return rejected
	}

	// The same definition again is a duplicate, and succeeds. differences ignores appended columns,
	// but here they count, because this command does not add them.
	if old, ok := c.view().Table(cmd.Spec.Name); ok {
		differing := texts(differences(cmd.Spec, old.TableSpec))
		for _, column := range appended(cmd.Spec, old.TableSpec) {
			differing = append(differing, "new column "+column.Name)
		}
		if len(differing) > 0 {
			return reject(TableExists, "table %s exists, and differs in %s", old.Name, strings.Join(differing, ", "))
		}
		result := c.unchanged()
		result.Table = old.ID
		return result
	}

	// Dead letters of a dropped table that are not deleted yet would be attributed to the new one.
	if c.view().clearing(func(d DroppedConnector) bool { return d.Table == cmd.Spec.Name }) {
		return reject(Conflict, "table %s: a dropped table of this name is still being cleaned up", cmd.Spec.Name)
	}

	table := &Table{ID: c.view().NextTable, Created: c.now, TableSpec: cmd.Spec, Partitions: []Partition{}, Floor: math.MinInt64}
	c.setProvenance(table, Provenance{Puts: NeverWritten})
	table.Successor = c.followsFreedName()
	table.HasDefaultBounds = hasDefaultBounds

	// A table without ranges gets its only partition now. That fails if there are too few nodes, so
	// it comes before any other change of the state.
	if cmd.Spec.Schema.Range == nil {
		if rejected, ok := c.createPartition(table, 0, 0); !ok {
			return rejected
		}
	}

	table.followCold(c.index)
	c.edit().addColdStore(table)
	c.edit().NextTable++
	result := c.withTable(table)
	result.Table = table.ID
	return result
}

// createPartition adds the partition to t, which must not be in any view yet, and its tablets to
// the state. A rejection changes nothing.
func (c *change) createPartition(t *Table, low, high int64) (rejection Result, ok bool) {
	placed, err := Place(c.view().Nodes, t.Replicas, t.rangeTablets(), c.view().Tablets)
	if err != nil {
		return reject(TooFewNodes, "table %s: %v", t.Name, err), false
	}
	s := c.edit()
	p := Partition{Low: low, High: high, Created: c.now}
	for bucket, where := range placed {
		tablet := &Tablet{
			ID: s.NextTablet, Table: t.ID, Bucket: bucket, Low: low, High: high,
			Bootstrap: where.Replicas, Leader: where.Leader, Fences: s.Floors(t.Name),
			Schema: t.Newest().Version,
		}
		for _, m := range where.Replicas {
			tablet.Replicas = append(tablet.Replicas, Replica{Member: m, Voter: true})
		}
		s.NextTablet++
		s.Tablets = put(s.Tablets, tablet, tabletID)
		p.Tablets = append(p.Tablets, tablet.ID)
	}
	i, _ := slices.BinarySearchFunc(t.Partitions, low, func(p Partition, low int64) int { return cmp.Compare(p.Low, low) })
	t.Partitions = slices.Insert(slices.Clone(t.Partitions), i, p)
	return Result{}, true
}

func (cmd EnsureRange) apply(c *change) Result {
	table, ok := c.view().Table(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	}

	// Many owners may request the same range, and all get its tablets. A table without ranges
	// always returns here, so the code below can rely on Schema.Range.
	if partition, ok := table.Partition(cmd.Value); ok {
		return partitionResult(c.unchanged(), table, partition)
	}

	// These rejections decide what becomes of a record. A range that was rejected once stays
	// rejected, even if the table has capacity now: its records are dead letters, and must not also
	// become rows.
	low := table.Schema.Range.RangeOf(cmd.Value)
	high := low + table.Schema.Range.Every
	_, wasRejected := slices.BinarySearch(table.Refused, low)
	switch {
	case low > cmd.Value || high <= low: // one of them overflowed
		return reject(OutOfBounds, "table %s: the range of %d has no bounds", table.Name, cmd.Value)
	case low < table.Floor:
		return reject(BelowFloor, "table %s: the range of %d is below the retention floor %d", table.Name, cmd.Value, table.Floor)
	case wasRejected:
		return reject(TooManyRanges, "table %s: the range from %d was rejected when the table had %d ranges",
			table.Name, low, table.RangesMax)
	case len(table.Partitions) >= table.RangesMax && !cmd.Scheduled:
		return c.rejectRange(table, low)
	}

	// The limit on awake tablets only delays the range, so it is checked after the permanent
	// reasons.
	if cmd.Bounded != 0 {
		if why := c.view().whyNoRange(table, low, cmd.Bounded); why != "" {
			return reject(Conflict, "%s", why)
		}
	}

	next := *table
	if rejected, ok := c.createPartition(&next, low, high); !ok {
		return rejected
	}
	partition, ok := next.Partition(cmd.Value)
	assert.That(ok, "catalog: table %s: no range for %d after it was created", table.Name, cmd.Value)
	return partitionResult(c.withTable(&next), table, partition)
}

func partitionResult(result Result, table *Table, partition Partition) Result {
	result.Table = table.ID
	result.Low, result.High = partition.Low, partition.High
	result.Tablets = partition.Tablets
	return result
}

// rejectRange records the rejection, which makes it permanent.
func (c *change) rejectRange(t *Table, low int64) Result {
	if len(t.Refused) >= rejectedMax {
		return reject(RangesFull, "table %s has reached its limit of %d ranges, and rejected %d others", t.Name, t.RangesMax, rejectedMax)
	}
	next := *t
	i, _ := slices.BinarySearch(t.Refused, low)
	next.Refused = slices.Insert(slices.Clone(t.Refused), i, low)
	r := reject(TooManyRanges, "table %s has reached its limit of %d ranges", t.Name, t.RangesMax)
	r.Generation = c.withTable(&next).Generation
	return r
}

// dropTablets removes tablets of a table. The caller removes them from its partitions.
func (c *change) dropTablets(t *Table, ids []TabletID) {
	c.buryTablets(t, ids)
	s := c.edit()
	for _, id := range ids {
		i, ok := search(s.Tablets, id, tabletID)
		assert.That(ok, "catalog: tablet %d of a partition is not listed", id)
		s.Tablets = slices.Delete(s.Tablets, i, i+1)
	}
}
