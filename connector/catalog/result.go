package catalog

// Result codes, results and their encoding.

import (
	"encoding/binary"
	"fmt"

	"nyala/internal/codes"
)

// Code is the outcome of a command. The values are sent between nodes: never renumber them.
type Code uint8

// The codes. Malformed and all later ones are rejections. A rejection changes nothing, except that
// a partition's first TooManyRanges is recorded.
const (
	Done              Code = 0  // the state changed
	Unchanged         Code = 1  // the state already was as requested
	Malformed         Code = 2  // the command is invalid
	NotReady          Code = 3  // the cluster has no InitCluster yet
	WrongCluster      Code = 4  // the node or name belongs to another cluster
	NodeNotFound      Code = 5  // no such node, or a different incarnation
	NodeReplaced      Code = 6  // the incarnation was superseded by a newer one
	TooFewNodes       Code = 7  // too few nodes are registered or up for the replicas; may succeed later
	TableNotFound     Code = 8  // no such table
	TableExists       Code = 9  // with a different definition
	TableInUse        Code = 10 // a running connector or the system writes it
	TabletNotFound    Code = 11 // no such tablet
	TooManyRanges     Code = 12 // the partition was permanently rejected
	RangesFull        Code = 13 // no more rejections can be recorded, so the source must stop
	OutOfBounds       Code = 14 // the bounds of the value's partition overflow an int64
	BelowFloor        Code = 15 // the partition is, or would have been, dropped by retention
	SettingsChanged   Code = 16 // a connector's settings differ from its settings version
	Conflict          Code = 17 // another change is in progress
	Stale             Code = 18 // something newer was reported
	ConnectorNotFound Code = 19 // no such connector
)

var codeNames = [...]string{
	Done: "done", Unchanged: "unchanged", Malformed: "malformed", NotReady: "not_ready",
	WrongCluster: "wrong_cluster", NodeNotFound: "node_not_found", NodeReplaced: codes.NodeReplaced,
	TooFewNodes: "too_few_nodes", TableNotFound: "table_not_found", TableExists: "table_exists",
	TableInUse: "table_in_use", TabletNotFound: "tablet_not_found", TooManyRanges: "too_many_ranges",
	RangesFull: "ranges_full", OutOfBounds: "out_of_bounds", BelowFloor: "below_floor",
	SettingsChanged: "settings_changed", Conflict: "conflict", Stale: "stale", ConnectorNotFound: "connector_not_found",
}

// String returns the code as it appears in the HTTP API.
func (c Code) String() string {
	if int(c) >= len(codeNames) {
		return fmt.Sprintf("code(%d)", uint8(c))
	}
	return codeNames[c]
}

// Final reports whether EnsureRange will always return this code, so that the record may become a
// dead letter.
func (c Code) Final() bool { return c == TooManyRanges || c == OutOfBounds || c == BelowFloor }

// Result is the result of applying a command. Only the fields that the command documents are set.
type Result struct {
	Code   Code
	Reason string // human-readable reason for a rejection
	// Generation is that of the first snapshot that reflects the result; see Catalog.Await.
	Generation uint64
	Table      TableID
	Low, High  int64
	Tablets    []TabletID
	Values     []int64
}

// RefusedError is a rejected command as an error.
type RefusedError struct {
	Code   Code
	Reason string
}

func (e *RefusedError) Error() string { return fmt.Sprintf("catalog: %s: %s", e.Code, e.Reason) }

// ErrorCode returns the name of Code, which the error keeps when it is sent to another node.
func (e *RefusedError) ErrorCode() string { return e.Code.String() }

// Err returns a *RefusedError, or nil if the command succeeded.
func (r Result) Err() error {
	if r.Code <= Unchanged {
		return nil
	}
	return &RefusedError{r.Code, r.Reason}
}

const resultVersion = 1

// AppendTo appends the encoding of r to b:
//
//	byte version 1, byte code, uvarint generation, uvarint table, varint low, varint high,
//	uvarint count and uvarints: tablets; uvarint count and varints: values; uvarint length and bytes: reason
func (r Result) AppendTo(b []byte) []byte {
	b = append(b, resultVersion, byte(r.Code))
	b = binary.AppendUvarint(b, r.Generation)
	b = binary.AppendUvarint(b, uint64(r.Table))
	b = binary.AppendVarint(b, r.Low)
	b = binary.AppendVarint(b, r.High)
	b = binary.AppendUvarint(b, uint64(len(r.Tablets)))
	for _, id := range r.Tablets {
		b = binary.AppendUvarint(b, uint64(id))
	}
	b = binary.AppendUvarint(b, uint64(len(r.Values)))
	for _, v := range r.Values {
		b = binary.AppendVarint(b, v)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Reason)))
	return append(b, r.Reason...)
}

// ParseResult reads what AppendTo wrote. The error is ErrMalformed.
func ParseResult(b []byte) (Result, error) {
	if len(b) < 2 || b[0] != resultVersion {
		return Result{}, fmt.Errorf("catalog: result of %d bytes: no header of version %d: %w", len(b), resultVersion, ErrMalformed)
	}
	d := varints{b: b[2:]}
	r := Result{Code: Code(b[1])}
	r.Generation = d.unsigned()
	r.Table = TableID(d.unsigned())
	r.Low, r.High = d.signed(), d.signed()
	if n := d.count(); n > 0 {
		r.Tablets = make([]TabletID, n)
		for i := range r.Tablets {
			r.Tablets[i] = TabletID(d.unsigned())
		}
	}
	if n := d.count(); n > 0 {
		r.Values = make([]int64, n)
		for i := range r.Values {
			r.Values[i] = d.signed()
		}
	}
	n := d.count()
	if d.bad || n != len(d.b) {
		return Result{}, fmt.Errorf("catalog: result of %d bytes: truncated, or too long: %w", len(b), ErrMalformed)
	}
	r.Reason = string(d.b)
	return r, nil
}

// varints reads from the front of b. After the first missing value, everything reads as 0.
type varints struct {
	b   []byte
	bad bool
}

func (d *varints) unsigned() uint64 {
	v, n := binary.Uvarint(d.b)
	d.advance(n)
	return v
}

func (d *varints) signed() int64 {
	v, n := binary.Varint(d.b)
	d.advance(n)
	return v
}

func (d *varints) advance(n int) {
	if n <= 0 {
		d.b, d.bad = nil, true
		return
	}
	d.b = d.b[n:]
}

// count reads the length of a list whose elements have at least one byte each.
func (d *varints) count() int {
	n := d.unsigned()
	if n > uint64(len(d.b)) {
		d.b, d.bad = nil, true
		return 0
	}
	return int(n)
}
