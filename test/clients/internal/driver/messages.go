package driver

// Requests and responses.

import "fmt"

// Request is one call.
type Request struct {
	ID         int64  `json:"id"`
	Call       string `json:"call"`
	Client     string `json:"client"`
	DeadlineMs int    `json:"deadline_ms,omitzero"`

	Nodes     []string `json:"nodes,omitzero"`
	Table     string   `json:"table,omitzero"`
	TimeoutMs int      `json:"timeout_ms,omitzero"`
	Attempts  int      `json:"attempts,omitzero"`
	Token     string   `json:"token,omitzero"`
	CAFile    string   `json:"ca_file,omitzero"`

	Key         any      `json:"key,omitzero"`
	Keys        []any    `json:"keys,omitzero"`
	Columns     []string `json:"columns,omitzero"`
	At          int64    `json:"at,omitzero"`
	After       int64    `json:"after,omitzero"`
	AfterRecord any      `json:"after_record,omitzero"`
	Where       string   `json:"where,omitzero"`
	Args        []any    `json:"args,omitzero"`
	Order       string   `json:"order,omitzero"`
	Limit       *int     `json:"limit,omitzero"`
	Cursor      string   `json:"cursor,omitzero"`
	PauseMs     int      `json:"pause_ms,omitzero"`
	Take        int      `json:"take,omitzero"`
	Aggregate   []string `json:"aggregate,omitzero"`
	GroupBy     []string `json:"group_by,omitzero"`
	TimeZone    string   `json:"time_zone,omitzero"`

	Rows       []any  `json:"rows,omitzero"`
	Op         string `json:"op,omitzero"`
	Source     string `json:"source,omitzero"`
	Sequence   *int64 `json:"sequence,omitzero"`
	Resend     bool   `json:"resend,omitzero"`
	Replay     bool   `json:"replay,omitzero"`
	FlushRows  int    `json:"flush_rows,omitzero"`
	FlushBytes int    `json:"flush_bytes,omitzero"`
	FlushAgeMs int    `json:"flush_age_ms,omitzero"`
	Callback   bool   `json:"callback,omitzero"`
}

// Response is the result of a call.
type Response struct {
	ID                                           int64
	Error                                        *Error
	Rows                                         []any
	Count, Ignored, Timestamp, Position, Pending int64
	Cursor                                       string
	Applied                                      bool
	Rejected                                     []struct {
		Row   any
		Error *Error
	}
}

// Error is a client's error.
type Error struct {
	Class, Code, Message string
	Status               int
	Rows                 []any
	Count                int64 // of the rows that have overflowed
	Indexes              []int // of those that are listed
}

func (e *Error) String() string {
	if e == nil {
		return "no error"
	}
	return fmt.Sprintf("%s %d %s (%.600s)", e.Class, e.Status, e.Code, e.Message)
}

// Int returns the tagged form of an integer.
func Int[N int | int64](n N) string { return fmt.Sprint("$int ", n) }
