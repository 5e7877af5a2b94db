// Package csvline splits a line of CSV into its values, for Kafka records and for files alike.
// Quoting follows RFC 4180, and spaces around quotes are accepted.
//
// A record that is read again must get the same verdict in every release. So never change what a
// Line accepts by default: add a field that enables the new behaviour.
package csvline
