// Package decode turns records into rows: the bytes of a Kafka record go straight into column
// builders, with the table's schema in hand. Neither a tree of values nor a struct is made on the
// way.
//
// This package has what all formats share: what columns take of text and numbers, times and time
// zones, columns that are filled from a record's topic, key or headers, defaults, and the reasons
// of bad records. A format is a sub-package with a type that embeds a [Row] and implements
// [Format]; [Decode] is the same for all. JSON is in decode/json.
//
// A format with schemas finds each record's schema through [Plans], and fills columns with [Row.Int]
// and the other setters of typed values. In place of a reason it may answer [NoRow] or [Wait].
//
// It owns no goroutine and does no I/O. A format belongs to one worker and is not safe for
// concurrent use.
//
// # What columns take
//
// Beside null, by type of column. Text is a string, a key or a header. White space around text is
// ignored, but not in columns of type string, bool and binary.
//
//	bool            true, false, 1, 0; as text in any letter case, and t, f
//	int8 .. int64   a number that is an integer in range, however written (7, 7.0, 70e-1); as text
//	                also with a plus or zeros in front, but not as 12.000, which may be twelve
//	                thousand, nor 1.23457E+11, which was rounded
//	decimal(p,s)    a number with at most s places and p digits, also as text
//	float32, 64     a number, also as text; NaN, Infinity, -Infinity; as text in any letter case,
//	                and inf
//	string          text; numbers, true and false as they are written
//	binary          text of base64, in either alphabet, with or without padding; not the 32 or more
//	                hexadecimal digits of a hash
//	uuid            text of 32 hex digits, or 36 with dashes, these also as {..} or urn:uuid:..
//	date            text, 2006-01-02, 2006/1/2 or 20060102, or a time that is midnight; the days since
//	                1970 as a number
//	timestamp       text as RFC 3339, ISO 8601, RFC 1123, C, web servers and Go's String write it, or
//	                a number of the column's unit; cut to microseconds, towards the past; in the years
//	                1 to 9999. One that names no zone is in the column's, else a bad record
//	json            any JSON value; its text is kept as it was written
//
// An absent value and null are the same: the column's default, else null, else a bad record. With
// edition 2, null stays null in a nullable column.
//
// A refused record is a *BadRecord: a fixed reason, the column, what was found and what was wanted.
// What was found is told by its kind and length, never by the value, which may be anybody's secret.
// The builder is then as it was.
//
// # Rules
//
// All of this is of the newest [Rules]. What the first ones take of text and numbers is in
// first.go. What becomes of a record is a function of the record and the options alone: not of the
// records before it.
package decode
