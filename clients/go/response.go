package nyala

// Reads responses, which must prove by their content that they are complete and Nyala's.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

// errorBytesMax is enough for the 1,000 rows of bad_row, and for the row of condition_failed.
const errorBytesMax = 8 << 20

// response is a body whose timeout runs only during a read, because its consumer may be slow.
type response struct {
	*attempt
	header  http.Header
	content io.Reader
	wait    time.Duration // of one read
}

// details is what an error response has besides its code and message.
type details struct {
	Rows     []badRow
	Rejected int             // the rows that have overflowed, of which Rows has the first
	Row      json.RawMessage // for which a condition has failed; nil if it is not known
}

// badRow is a row that an error response lists.
type badRow struct {
	Position int // counted from 1
	Message  string
}

func (r *response) Read(b []byte) (int, error) {
	wait := r.within(r.wait)
	if wait <= 0 {
		return 0, errStalled
	}
	r.timer.Reset(wait)
	defer r.timer.Stop()
	n, err := r.content.Read(b)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("the response is incomplete: %w", err)
	}
	return n, err
}

func (r *response) consume(status int) error {
	if status/100 == 2 {
		return r.read(r)
	}
	text, _ := io.ReadAll(io.LimitReader(r, errorBytesMax)) // the status is enough
	return r.failure(status, text)
}

func (r *response) failure(status int, text []byte) *Error {
	var out struct {
		Error struct {
			Code, Message string
			details
		}
	}
	if json.Unmarshal(text, &out) != nil || out.Error.Code == "" {
		return &Error{r.node, status, "", fmt.Sprintf("%s: %.200q", http.StatusText(status), r.redact(string(text)))}
	} else if isOutdated(out.Error.Code) {
		out.Error.Message += "; this client needs nodes of 0.5.0 or later"
	}
	r.details = out.Error.details
	return &Error{r.node, status, out.Error.Code, r.redact(out.Error.Message)}
}

// into returns a request's read function, which decodes an object that has the required members.
func into(out any, required ...string) func(*response) error {
	return func(res *response) error {
		text, err := io.ReadAll(res)
		if err != nil {
			return err
		}
		object, err := parseObject(text)
		absent := func(name string) bool { return object[name] == nil }
		if err != nil || slices.ContainsFunc(required, absent) || json.Unmarshal(text, out) != nil {
			return errNotNyala
		}
		return nil
	}
}

// parseObject validates an object, and returns its members that are not null. They share its memory.
func parseObject(text []byte) (map[string][]byte, error) {
	text = bytes.TrimSpace(text)
	if !json.Valid(text) || text[0] != '{' {
		return nil, errNotNyala
	}
	object := map[string][]byte{}
	for name, value := range members(text) {
		if value[0] != 'n' {
			object[string(unquote(name))] = value
		}
	}
	return object, nil
}

// parseArray returns the elements of a member from parseObject. An absent one has none.
func parseArray(member []byte) ([][]byte, error) {
	if member == nil {
		return nil, nil
	} else if member[0] != '[' {
		return nil, errNotNyala
	}
	return elements(member), nil
}
