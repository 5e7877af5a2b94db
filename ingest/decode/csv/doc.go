// Package csv decodes records that contain one CSV row, optionally preceded by a header line.
//
// A header applies only to the record that contains it. A record's outcome must not depend on
// earlier records, which may be in another partition or already deleted. For records without a
// header, the field names therefore come from the settings. A record that only repeats these names
// is skipped.
//
// Quoting follows RFC 4180. A byte-order mark, empty lines, spaces around quotes and all three line
// endings are accepted. encoding/csv is not used, because it allocates for every row and cannot
// distinguish an empty field, which is null, from "", which is the empty string.
package csv
