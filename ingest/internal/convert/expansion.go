package convert

// Rows that are larger than their records: batches, generated JSON, constants and defaults.

// RowBytes is the overhead of a row: key, offset and indexes.
const RowBytes = 64

// expansion counts the bytes by which rows exceed their records.
type expansion struct {
	expanded int64
	allowed  int64 // 0 means no limit
	wanted   int64 // set along with Outgrown
}

// LimitExpansion starts a new count of the bytes by which rows exceed their records. A record that
// would take it above allowed is Outgrown. 0 means no limit, which suits a caller that converts few
// records at a time.
func (c *Converter) LimitExpansion(allowed int64) { c.expansion = expansion{allowed: allowed} }

// Expanded returns that count.
func (c *Converter) Expanded() int64 { return c.expanded }

// Wanted returns a limit that should be enough for the record that was Outgrown, and for those before
// it. It returns 0 if there was none.
func (c *Converter) Wanted() int64 { return c.wanted }

// exceeds reports whether n more bytes are too many. all is their estimate for the complete record.
// The margin bounds the attempts if that is too low.
func (e *expansion) exceeds(n, all int64) bool {
	if e.allowed == 0 || e.expanded+n <= e.allowed {
		return false
	}
	e.wanted = (e.expanded + max(n, all)) * 5 / 4
	return true
}
