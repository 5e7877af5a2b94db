// Package rowfile iterates over the rows of NDJSON, CSV, Parquet and Arrow files, and maps the
// file's columns to the table's.
//
// It returns values as text and does not validate them, so that a single decoder defines what a
// column accepts for all formats. The text is lossless: floats have all their digits, times have
// their zone, and bytes for a binary column are base64-encoded. Lists, maps and structs are JSON.
// Parquet and Arrow rows also expose their typed values for callers that forward them, because the
// CSV rules must not apply to those values.
//
// The package has no goroutines.
package rowfile
