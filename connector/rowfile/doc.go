// Package rowfile reads the rows of NDJSON, CSV, Parquet and Arrow, one after the other, and finds
// the table's column for each of the file's.
//
// It gives values as text and judges none. So one decoder says what a column takes, whatever the
// format. The text loses nothing: floats have all their digits, times their zone, and bytes for a
// binary column are in base64. Lists, maps and structs are JSON. Rows of Parquet and Arrow also have
// their typed values, for a caller that passes them on: the rules of CSV must not apply to them.
//
// The package has no goroutines.
package rowfile
