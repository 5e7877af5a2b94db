// Package aggregate groups rows and computes count, sum, min, max, avg and last over their columns.
// It needs no node, and starts no goroutines.
//
//	terms     = term {"," term}
//	key       = column | "each(" column ")" | "bucket(" column "," interval ")"
//	aggregate = "count" | "count(*)" | ("count" | "sum" | "min" | "max" | "avg") "(" column ")"
//	          | "last(" column "," column ")"
//
// A column may be a path of package where. JSON values are grouped and compared by their own types,
// and their numbers are summed as floats (json.go).
//
// Parse reads the terms, and Bind resolves them against a table. Groups accumulates rows. Its
// partial state is a batch too, with the keys followed by the state of each aggregate:
//
//	count           int64
//	sum, avg        of integers and decimals: the count and a sum of 192 bits, as four int64
//	                of floats: the count, then three float64 (see floatSum)
//	min, max        the value
//	last            the value that orders the rows, then the value
//
// Nodes exchange this state, so its layout must not change within a Version.
//
// A result does not depend on the order of rows or of partial states, which differs between
// replicas. The only exception is the rounding of a sum of floats.
package aggregate
