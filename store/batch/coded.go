package batch

// Columns whose values are positions in a dictionary.

// Coded replaces the Values and Offsets of a column. Only a scan that requests this form returns it, and
// of the methods of Column, only IsNull supports it.
type Coded struct {
	Dictionary *Column // immutable and without nulls; it may have values that no selected row has
	IDs        []int32 // by row; that of a null is valid, but arbitrary
}
