// Package csv decodes records that are one row of CSV, with or without a line of names above it.
//
// A header counts only for the record that has it. What becomes of a record must not depend on the
// records before it: those may be in another partition, or deleted. So the settings name the values
// of records without a header. A record that only repeats these names is left out.
//
// Quotes are those of RFC 4180. A byte-order mark, empty lines, spaces around quotes and any of the
// three line ends are allowed. encoding/csv is not used because it allocates for every row, and
// does not tell an empty value, which is null, from "", which is text.
package csv
