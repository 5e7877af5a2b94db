package catalog

// Limits and defaults of table definitions.

import (
	"cmp"
	"fmt"
	"math"

	"nyala/store/schema"
)

// Limits of a table definition. Apply enforces them, so they are part of command version 1.
const (
	nameMax        = 255
	replicasMax    = 15
	bucketsMax     = 4096
	aheadMax       = 1000
	rangesMaxLimit = 100_000
	// rejectedMax bounds Table.Refused, which is in every state file: 32 KiB per table.
	rejectedMax = 4096
	// tabletsOfRanges is the default limit on the tablets of a table with ranges (WithDefaults).
	// Each costs memory and heartbeats on every node that holds it, and wrong times in records
	// could create any number.
	tabletsOfRanges = 1024
)

const microsPerDay = 24 * 60 * 60 * 1_000_000

// WithDefaults fills in the fields that a definition omits. The proposer calls it, never Apply,
// because a later release may choose other defaults.
func (s TableSpec) WithDefaults() TableSpec {
	if s.RangesMax == 0 && s.Schema != nil && s.Schema.Range != nil {
		s.RangesMax = max(tabletsOfRanges/max(s.Schema.Buckets*s.Schema.Splits(), 1), 16)
		if every := s.Schema.Range.Every; s.Retain > 0 && every > 0 {
			kept := min(s.Retain/every, rangesMaxLimit/2) + int64(s.Ahead)
			s.RangesMax = max(s.RangesMax, int(kept+kept/4)+2) // a quarter more for late data
		}
		s.RangesMax = min(s.RangesMax, rangesMaxLimit)
	}
	return s
}

// Validate returns an error if s is invalid. RangesMax must be set.
func (s TableSpec) Validate() error {
	switch {
	case s.Name == "" || len(s.Name) > nameMax:
		return fmt.Errorf("catalog: table %q: the name has %d bytes, want 1 to %d", s.Name, len(s.Name), nameMax)
	case s.Schema == nil:
		return fmt.Errorf("catalog: table %s: a schema is required", s.Name)
	case s.Replicas < 1 || s.Replicas > replicasMax || s.Replicas%2 == 0:
		return fmt.Errorf("catalog: table %s: got %d replicas, want an odd number from 1 to %d", s.Name, s.Replicas, replicasMax)
	case s.Schema.Buckets > bucketsMax/max(s.Schema.Splits(), 1):
		return fmt.Errorf("catalog: table %s: got %d buckets, want at most %d", s.Name, s.Schema.Buckets, bucketsMax)
	case !s.PageSize.valid():
		return fmt.Errorf("catalog: table %s: got page size %q, want %s or %s", s.Name, s.PageSize, SmallPages, LargePages)
	case s.History < 0 || s.Retain < 0 || s.Ahead < 0 || s.Ahead > aheadMax:
		return fmt.Errorf("catalog: table %s: history %s, retain %d or ahead %d (at most %d) is out of bounds",
			s.Name, s.History, s.Retain, s.Ahead, aheadMax)
	}

	// The schema is validated before the checks that look up its columns.
	if err := s.Schema.Validate(); err != nil {
		return fmt.Errorf("catalog: table %s: %w", s.Name, err)
	}

	if hasRange := s.Schema.Range != nil; !hasRange && (s.Ahead != 0 || s.Retain != 0 || s.RangesMax != 0) {
		return fmt.Errorf("catalog: table %s: ahead, retain and a limit of ranges need a range", s.Name)
	} else if hasRange && (s.RangesMax < 1 || s.RangesMax > rangesMaxLimit) {
		return fmt.Errorf("catalog: table %s: got a limit of %d ranges, want 1 to %d", s.Name, s.RangesMax, rangesMaxLimit)
	}

	for _, column := range s.Schema.Columns {
		if err := validateDefault(column); err != nil {
			return fmt.Errorf("catalog: table %s: %w", s.Name, err)
		}
	}
	return cmp.Or(s.validateExpiry(), s.validateCold())
}

// validateDefault rejects a default that would not survive a round trip through the state's JSON,
// or could not be printed.
func validateDefault(c schema.Column) error {
	if c.Default == nil {
		return nil
	}
	if n := len(c.Default.Bytes); c.Type.Kind == schema.UUID && !c.Default.Null && n != 16 {
		return fmt.Errorf("column %s: default of %d bytes, want 16 for a uuid", c.Name, n)
	}
	f := c.Default.Float
	if math.IsNaN(f) || math.IsInf(f, 0) || (f == 0 && math.Signbit(f)) {
		return fmt.Errorf("column %s: default %v cannot be stored, want a finite number that is not -0", c.Name, f)
	}
	return nil
}

// timeOf converts t to a value of the range column, if the table is partitioned by time.
func (s TableSpec) timeOf(t Micros) (int64, bool) {
	if s.Schema.Range == nil {
		return 0, false
	}
	switch s.Schema.Columns[s.Schema.Range.Column].Type.Kind {
	case schema.Timestamp:
		return int64(t), true
	case schema.Date:
		day := schema.Range{Every: microsPerDay}
		return day.RangeOf(int64(t)) / microsPerDay, true
	case schema.Bool, schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Float32, schema.Float64, schema.Decimal,
		schema.String, schema.Binary, schema.UUID, schema.JSON, schema.List, schema.Map, schema.Struct:
	}
	return 0, false
}
