package nyala

// Tables, and what their calls share.

import (
	"fmt"
	"net/url"
)

// The node's limits of one request.
const rowsMax, keysMax, bytesMax = 250_000, 10_000, 16 << 20

// Table reads and writes rows of type R: a struct with json tags, or a map[string]any.
type Table[R any] struct{ endpoint }

// endpoint is a Table without the type of its rows.
type endpoint struct {
	client     *Client
	name, path string
}

// NewTable returns a handle for a table. It sends no request.
func NewTable[R any](c *Client, name string) *Table[R] {
	return &Table[R]{endpoint{c, name, "/api/v1/tables/" + url.PathEscape(name)}}
}

// Timestamp is an instant of the cluster, in microseconds since 1970. In a read, 0 means now.
type Timestamp int64

// After is what a read must include. Every read includes the puts that have succeeded before it.
type After struct {
	text    string
	timeout string // for which a node awaits a record
}

// AfterTimestamp makes a read include everything up to an instant.
func AfterTimestamp(t Timestamp) After { return After{text: fmt.Sprint(t)} }

// AfterRecord makes a read wait for a record from Kafka. At its deadline, the read fails with the code
// not_in_yet.
func AfterRecord(topic string, partition int32, offset int64) After {
	return After{fmt.Sprintf("%s:%d:%d", topic, partition, offset), recordWait.String()}
}

// parameters returns a query of the pairs of names and values, without the zero values.
func parameters(pairs ...any) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if value := pairs[i+1]; value != "" && value != Timestamp(0) {
			query.Set(pairs[i].(string), fmt.Sprint(value))
		}
	}
	return query
}
