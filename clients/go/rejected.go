package nyala

// The rows that a writer has accepted, but cannot store.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// A writer keeps this many rejected rows, in at most bytesMax.
const rejectedRowsMax = 10_000

// Rejection is a row that a Writer has not stored, unless Err wraps ErrUnknownOutcome.
type Rejection struct {
	Row json.RawMessage
	Err error
}

// RejectedError has the rows that a Writer without OnReject has skipped since the last such error. It
// wraps an Error with the code bad_row or overflow, or ErrUnknownOutcome if one of them may be stored.
type RejectedError struct {
	Count int
	Rows  []Rejection // at most 10,000, in 16 MiB
	cause error
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("%v; rows that the writer has skipped: %d", e.cause, e.Count)
}

func (e *RejectedError) Unwrap() error { return e.cause }

// rejections keeps rows for the next RejectedError, and for Pending until newer ones need their memory.
type rejections struct {
	rows     []Rejection
	size     int
	reported int           // how many of rows an error has carried
	next     RejectedError // without Rows
}

func (all *rejections) add(r Rejection) {
	all.next.Count++
	if errors.Is(r.Err, ErrUnknownOutcome) || all.next.cause == nil && codeOf(r.Err) == "overflow" {
		all.next.cause = r.Err
	} else if all.next.cause == nil {
		e := errorIn(r.Err)
		all.next.cause = &Error{e.Node, http.StatusBadRequest, "bad_row", e.Message}
	}
	for len(all.rows) == rejectedRowsMax || all.size+len(r.Row) > bytesMax {
		if all.reported == 0 {
			return
		}
		all.size -= len(all.rows[0].Row)
		all.rows[0] = Rejection{}
		all.rows, all.reported = all.rows[1:], all.reported-1
	}
	all.rows, all.size = append(all.rows, r), all.size+len(r.Row)
}

func (all *rejections) take() error {
	if all.next.Count == 0 {
		return nil
	}
	e := all.next
	e.Rows = slices.Clone(all.rows[all.reported:])
	all.next, all.reported = RejectedError{}, len(all.rows)
	return &e
}
