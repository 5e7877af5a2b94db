// Package spill keeps the large values of a MemRowSet in a temporary file if they do not fit in memory.
//
// That is needed when small entries complete large rows, such as an increment of a counter beside a
// large document. A spilled column reads its values back on demand, so its readers need no change.
//
// Only Apply adds values, and any goroutine may read them. The package has no goroutines or locks.
package spill
