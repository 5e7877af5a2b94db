package lake

// The partition spec of an export.

import (
	"nyala/connector/iceberg"
	"nyala/store/schema"
)

// spec is the partitioning of the manifests of a snapshot.
type spec struct {
	LastID int             `json:"last_id"`          // the highest id that a spec of the export has had
	Column schema.ColumnID `json:"column,omitempty"` // the source of the spec LastID, or 0 if it is not in use
}

// choosePartitioning sets the spec of a.next and of the table, and reports whether the spec of the
// earlier snapshots has ended. That happens in a rebuild, which gives the range column a new id.
//
// Iceberg would allow the old spec to stay for those snapshots. But several engines cannot open a table
// that has a spec of a dropped column, not even its current snapshot.
func (a *attempt) choosePartitioning(before spec) (endsSpec bool) {
	days := iceberg.DaysOf(a.snapshot.Schema)
	a.next.Spec = spec{LastID: before.LastID, Column: days.Column()}
	isNew := days.Column() != before.Column
	if isNew && !days.IsZero() {
		a.next.Spec.LastID++
	}
	a.table.Days = days.AsSpec(a.next.Spec.LastID)
	a.table.IsPartitioned = !days.IsZero()
	return isNew && before.Column != 0
}

// partitionOf returns the spec in which a data file and its delete file are listed, and their day in it.
// Engines would skip the rows of a file in the wrong partition, so a doubtful file gets the spec without
// fields, and is pruned by its bounds alone.
//
// That includes the days before 1970. DuckDB 1.5 rounds a negative time in a condition up to the next day,
// and would skip the day in which that time lies.
func (a *attempt) partitionOf(f file) (iceberg.Days, int32) {
	day, known := a.table.Days.OfFile(f.Stats)
	if !known || day < 0 {
		return iceberg.Days{}, 0
	}
	return a.table.Days, day
}
