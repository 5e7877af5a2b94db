package schema

// The schemas of nyala.dead_letters, nyala.gaps and nyala.replays.

// Names of the tables that every cluster has.
const (
	DeadLettersTable = "nyala.dead_letters"
	GapsTable        = "nyala.gaps"
	ReplaysTable     = "nyala.replays"
)

// DeadLetters returns the schema of nyala.dead_letters, which holds records that could not become
// rows. Its key is the record's position, so writing a dead letter is idempotent.
func DeadLetters() *Schema {
	return system([]Column{
		{Name: "topic_id", Type: Type{Kind: UUID}},
		{Name: "partition", Type: Type{Kind: Int32}},
		{Name: "offset", Type: Type{Kind: Int64}},
		{Name: "connector", Type: Type{Kind: String}},
		{Name: "topic", Type: Type{Kind: String}},
		{Name: "timestamp", Type: Type{Kind: Timestamp}, Nullable: true},
		{Name: "key", Type: Type{Kind: Binary}, Nullable: true},
		{Name: "value", Type: Type{Kind: Binary}, Nullable: true},
		{Name: "headers", Type: Type{Kind: JSON}, Nullable: true},
		{Name: "stage", Type: Type{Kind: String}},
		{Name: "reason", Type: Type{Kind: String}},
		{Name: "time", Type: Type{Kind: Timestamp}},
	}, 4)
}

// Gaps returns the schema of nyala.gaps, which lists offsets that were deleted before they were
// read. The end of a gap is part of its key: a later owner that starts at the same offset may find
// more of the log deleted, and both rows are true.
func Gaps() *Schema {
	return system([]Column{
		{Name: "topic_id", Type: Type{Kind: UUID}},
		{Name: "partition", Type: Type{Kind: Int32}},
		{Name: "first", Type: Type{Kind: Int64}},
		{Name: "connector", Type: Type{Kind: String}},
		{Name: "next", Type: Type{Kind: Int64}},
		{Name: "topic", Type: Type{Kind: String}},
		{Name: "reason", Type: Type{Kind: String}},
		{Name: "time", Type: Type{Kind: Timestamp}},
	}, 5)
}

// Replays returns the schema of nyala.replays, which lists replayed dead letters by their key in
// nyala.dead_letters. A dead letter is claimed only once. The claim records the resulting row, the
// run and the sequence number, so applying it again is idempotent.
func Replays() *Schema {
	return system([]Column{
		{Name: "topic_id", Type: Type{Kind: UUID}},
		{Name: "partition", Type: Type{Kind: Int32}},
		{Name: "offset", Type: Type{Kind: Int64}},
		{Name: "connector", Type: Type{Kind: String}},
		{Name: "topic", Type: Type{Kind: String}},
		{Name: "table", Type: Type{Kind: String}},
		{Name: "run", Type: Type{Kind: UUID}},
		{Name: "sequence", Type: Type{Kind: Int64}},
		{Name: "operation", Type: Type{Kind: String}},
		{Name: "row", Type: Type{Kind: Binary}, Nullable: true}, // null if it has no range, or an older release marked it
		{Name: "claimed", Type: Type{Kind: Timestamp}},
		{Name: "replayed", Type: Type{Kind: Timestamp}, Nullable: true},
		{Name: "note", Type: Type{Kind: String}, Nullable: true},
	}, 4)
}

// system returns a one-tablet schema whose key is the first n columns.
func system(columns []Column, n int) *Schema {
	s := &Schema{Version: 1, Columns: columns, Buckets: 1}
	for i := range columns {
		columns[i].ID = ColumnID(i + 1)
		if i < n {
			s.Key = append(s.Key, i)
		}
	}
	return s
}
