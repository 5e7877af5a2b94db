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
	return cmd.create(c, c.view().Supports(FeatureColumnBounds))
}

func (cmd CreateTable) create(c *change, hasDefaultBounds bool) Result {
	if err := cmd.Spec.Validate(); err != nil {
		return reject(Malformed, "%v", err)
	}
	if s := cmd.Spec.Schema; !c.view().Supports(featureAlteredColumns) &&
		(s.HasDecimal128() || len(s.Rules) > 0 || s.VersionColumn() >= 0) {
		return needsFeature("the schema of table "+cmd.Spec.Name, featureAlteredColumns)
	}
	if !c.view().Supports(FeatureMergeRules) && cmd.Spec.Schema.Combines() {
		return needsFeature("a column with merge", FeatureMergeRules)
	}
	if !c.view().Supports(FeatureColumnRules) && cmd.Spec.Schema.HasColumnRules() {
		return needsFeature(ruledColumns, FeatureColumnRules)
	}
	if !c.view().Supports(featureRichColumns) && hasRichColumns(cmd.Spec.Schema) {
		return needsFeature(richColumns, featureRichColumns)
	}
	if !c.view().Supports(FeatureQualifiers) && cmd.Spec.Schema.Qualifiers > 0 {
		return needsFeature("a table with qualifier_columns", FeatureQualifiers)
	}
	if !c.view().Supports(FeaturePageSizes) && cmd.Spec.PageSize != "" {
		return needsFeature("a page size", FeaturePageSizes)
	}
	if !c.view().Supports(FeatureExpiry) && cmd.Spec.Expire.IsSet() {
		return needsFeature("expire", FeatureExpiry)
	}
	if !c.view().Supports(FeatureColdRanges) && cmd.Spec.Cold != (Cold{}) {
		return needsFeature("cold", FeatureColdRanges)
	}
	if old, ok := c.view().Table(cmd.Spec.Name); ok {
		d := texts(differences(cmd.Spec, old.TableSpec))
		for _, n := range appended(cmd.Spec, old.TableSpec) {
			d = append(d, "new column "+n.Name)
		}
		if len(d) > 0 {
			return reject(TableExists, "table %s exists, and differs in %s", old.Name, strings.Join(d, ", "))
		}
		r := c.unchanged()
		r.Table = old.ID
		return r
	}
	if c.view().clearing(func(d DroppedConnector) bool { return d.Table == cmd.Spec.Name }) {
		return reject(Conflict, "table %s: a dropped table of this name is still being cleaned up", cmd.Spec.Name)
	}
	t := &Table{ID: c.view().NextTable, Created: c.now, TableSpec: cmd.Spec, Partitions: []Partition{}, Floor: math.MinInt64}
	c.setProvenance(t, Provenance{Puts: NeverWritten})
	t.Successor = c.followsFreedName()
	t.HasDefaultBounds = hasDefaultBounds
	if cmd.Spec.Schema.Range == nil {
		if r, ok := c.createPartition(t, 0, 0); !ok {
			return r
		}
	}
	t.followCold(c.index)
	c.edit().addColdStore(t)
	c.edit().NextTable++
	r := c.withTable(t)
	r.Table = t.ID
	return r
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
	t, ok := c.view().Table(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table %s", cmd.Table)
	}
	if p, ok := t.Partition(cmd.Value); ok {
		return partitionResult(c.unchanged(), t, p)
	}
	low := t.Schema.Range.RangeOf(cmd.Value)
	high := low + t.Schema.Range.Every
	_, rejected := slices.BinarySearch(t.Refused, low)
	switch {
	case low > cmd.Value || high <= low: // one of them overflowed
		return reject(OutOfBounds, "table %s: the range of %d has no bounds", t.Name, cmd.Value)
	case low < t.Floor:
		return reject(BelowFloor, "table %s: the range of %d is below the retention floor %d", t.Name, cmd.Value, t.Floor)
	case rejected:
		return reject(TooManyRanges, "table %s: the range from %d was rejected when the table had %d ranges", t.Name, low, t.RangesMax)
	case len(t.Partitions) >= t.RangesMax && !cmd.Scheduled:
		return c.rejectRange(t, low)
	}
	if cmd.Bounded != 0 {
		if why := c.view().whyNoRange(t, low, cmd.Bounded); why != "" {
			return reject(Conflict, "%s", why)
		}
	}
	next := *t
	if r, ok := c.createPartition(&next, low, high); !ok {
		return r
	}
	p, ok := next.Partition(cmd.Value)
	assert.That(ok, "catalog: table %s: no range for %d after it was created", t.Name, cmd.Value)
	return partitionResult(c.withTable(&next), t, p)
}

func partitionResult(r Result, t *Table, p Partition) Result {
	r.Table, r.Low, r.High, r.Tablets = t.ID, p.Low, p.High, p.Tablets
	return r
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
