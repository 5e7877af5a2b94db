// Package timeunit recognizes a time that results from reading a number in the wrong unit.
//
// Suppose that a producer counts seconds, and its connector reads milliseconds. The number
// 1795000000 means November 2026, but becomes the 21st of January 1970. The decoder rejects such a
// number for a column that could never lose it again, and the status reports it for the others.
package timeunit
