// Package query forwards the names of release 0.1.0 to the package's current import path.
//
// Deprecated: use [nyala/connector/read/query].
package query

import "nyala/connector/read/query"

// The constants of nyala/connector/read/query.
const (
	OrderKey  = query.OrderKey
	TableRows = query.TableRows
)

// The variables of nyala/connector/read/query.
var (
	ErrCut  = query.ErrCut
	Formats = query.Formats
)

// The types of nyala/connector/read/query.
type (
	Cursor       = query.Cursor
	Merge        = query.Merge
	Plan         = query.Plan
	Request      = query.Request
	RowWriter    = query.RowWriter
	Stream       = query.Stream
	StreamReader = query.StreamReader
	StreamWriter = query.StreamWriter
)

// The functions of nyala/connector/read/query.
var (
	Bind            = query.Bind
	NewCursor       = query.NewCursor
	NewMerge        = query.NewMerge
	NewRowWriter    = query.NewRowWriter
	NewStreamReader = query.NewStreamReader
	NewStreamWriter = query.NewStreamWriter
	ParseRequest    = query.ParseRequest
	ParseTime       = query.ParseTime
)
