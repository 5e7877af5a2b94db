package web

// HTTP error responses.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"nyala/connector/api"
	"nyala/internal/codes"
	"nyala/store"
)

// Error is an error with its own HTTP status and code. Any other error is reported as an internal
// error.
type Error struct {
	Status int    // the HTTP status
	Code   string // for programs; it never changes
	Text   string // for people
}

func (e *Error) Error() string { return e.Text }

// RowError is an Error about one row of a request. Its fields are those of api.ErrorBody.
type RowError struct {
	Err           error
	Position      int64
	MissingColumn string
	Rows          *[]api.BadRow
	Rejected      int64
	Row           *json.RawMessage
}

func (e *RowError) Error() string { return e.Err.Error() }
func (e *RowError) Unwrap() error { return e.Err }

// Errorf creates an Error.
func Errorf(status int, code, format string, args ...any) error {
	return &Error{status, code, fmt.Sprintf(format, args...)}
}

// BadRequest returns the error for a malformed request.
func BadRequest(format string, args ...any) error {
	return Errorf(http.StatusBadRequest, "bad_request", format, args...)
}

// NoTable returns the error for a table that is not in the catalog.
func NoTable(name string) error {
	return Errorf(http.StatusNotFound, "table_not_found", "there is no table %q; `nyala status` lists the tables", name)
}

// withoutColdContext returns only the cause of a failed read of cold storage, which names the object. Its
// context names a local file that does not exist. It returns other errors unchanged.
func withoutColdContext(err error) error {
	if cause := codes.Find(err, codes.ColdUnavailable); cause != nil {
		return cause
	}
	return err
}

// Describe returns the status and the body of an error's response.
func Describe(err error) (int, api.ErrorBody) {
	status, code := http.StatusInternalServerError, "internal"
	var known *Error
	switch {
	case errors.As(err, &known):
		status, code = known.Status, known.Code
	case errors.Is(err, store.ErrTooOld):
		status, code = http.StatusBadRequest, "history_too_old"
	case errors.Is(err, store.ErrColdUnavailable), codes.Of(err) == codes.ColdUnavailable: // the latter from a tablet's leader
		status, code, err = http.StatusServiceUnavailable, "cold_unavailable", withoutColdContext(err)
	case errors.Is(err, context.Canceled):
		status, code = http.StatusServiceUnavailable, "stopping"
	}
	body := api.ErrorBody{Code: code, Message: err.Error()}
	if row, ok := errors.AsType[*RowError](err); ok {
		body.Position, body.MissingColumn, body.Rows = row.Position, row.MissingColumn, row.Rows
		body.Rejected, body.Row = row.Rejected, row.Row
	}
	return status, body
}

// WriteError responds with an error. Internal errors are also logged.
func WriteError(w http.ResponseWriter, r *http.Request, log *slog.Logger, err error) {
	status, body := Describe(err)
	if status == http.StatusInternalServerError {
		log.Error("request failed", "path", r.URL.Path, "error", err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	out := json.NewEncoder(w)
	out.SetEscapeHTML(body.Row == nil)     // that would respell the values of json columns
	_ = out.Encode(api.Error{Error: body}) // fails only if the client has left
}

// WriteJSON responds with a value as indented JSON.
func WriteJSON(w http.ResponseWriter, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(text, '\n')) // fails only if the client has left
	return nil
}

// WriteCompactJSON is WriteJSON without indentation, for large responses that are polled.
func WriteCompactJSON(w http.ResponseWriter, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(text, '\n')) // fails only if the client has left
	return nil
}
