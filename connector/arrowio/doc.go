// Package arrowio converts between batches and Apache Arrow's IPC format. Batches have Arrow's layout
// in memory, so most columns are not copied.
//
// Decimals are decimal128, timestamps are microseconds in UTC, and dates are date32. JSON is a string.
// A UUID is 16 bytes of the extension type arrow.uuid.
package arrowio
