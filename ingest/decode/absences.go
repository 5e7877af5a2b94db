package decode

// Counts of the fields that records lack.

// Absences counts how often a column got a default, or kept its value, because a record lacked its field. Unlike
// a null, that cannot be seen in the rows afterwards. It also counts the rows that a later step removes.
type Absences struct {
	rows   int   // completed rows, except for deletes
	absent []int // by column
}

// Present returns an upper bound of the number of rows whose record had a value for a column.
func (a *Absences) Present(column int) int { return max(a.rows-a.absent[column], 0) }

// Filled records that a later step has given a column of the last row a value from its record.
func (a *Absences) Filled(column int) { a.absent[column]-- }

// Reset starts counting again.
func (a *Absences) Reset() {
	a.rows = 0
	clear(a.absent)
}

// Absences returns the counts since they were last reset.
func (row *Row) Absences() *Absences { return &row.absences }
