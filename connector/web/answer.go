package web

// Answer is a streaming response that never looks complete when it is truncated.

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"nyala/connector/api"
)

// Answer streams rows or events to a client. A client must never treat it as complete if it ended
// early:
//
//   - Before the first byte, an error sets the HTTP status.
//   - After it, the connection is aborted. curl, pandas and browsers all notice that.
//   - A client that sends `TE: trailers` gets the error as a trailer instead, and the connection
//     stays open.
//
// A trailer alone would not be enough, because few clients read one.
type Answer struct {
	http.ResponseWriter
	// Last announces that the next write is the last. If it is also the first, it sets Content-Length.
	Last    bool
	request *http.Request
	began   bool // the first byte has been written
}

// NewAnswer starts the response to a request.
func NewAnswer(w http.ResponseWriter, r *http.Request) *Answer {
	return &Answer{ResponseWriter: w, request: r}
}

// Write implements io.Writer.
func (a *Answer) Write(b []byte) (int, error) {
	if !a.began && a.Last {
		a.Header().Set("Content-Length", strconv.Itoa(len(b)))
	} else if !a.began && a.wantsTrailer() {
		a.Header().Set("Trailer", api.ErrorTrailer)
	}
	a.began = true
	return a.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Fail ends the response with an error. If nothing has been written yet, it returns the error for
// the caller to respond with.
func (a *Answer) Fail(err error) error {
	if !a.began {
		return err
	}
	NoteFailure(a.ResponseWriter)
	if a.wantsTrailer() {
		a.Header().Set(api.ErrorTrailer, strings.Join(strings.Fields(withoutColdContext(err).Error()), " "))
		return nil
	}
	out := http.NewResponseController(a.ResponseWriter)
	err = out.Flush()
	if a.request.ProtoAtLeast(1, 1) {
		panic(http.ErrAbortHandler) // the client waits for the last chunk, which never comes
	}
	// An HTTP/1.0 response ends when the connection is closed, so only a reset shows that it is
	// incomplete.
	conn, _, herr := out.Hijack()
	if errors.Join(err, herr) != nil {
		panic(http.ErrAbortHandler)
	}
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // Close then sends a reset; fails only if the connection is already broken
	}
	conn.Close()
	return nil
}

// NoteFailure makes the metrics count a response as an error, although its status says otherwise.
func NoteFailure(w http.ResponseWriter) {
	switch w := w.(type) {
	case interface{ NoteFailure() }:
		w.NoteFailure()
	case interface{ Unwrap() http.ResponseWriter }:
		NoteFailure(w.Unwrap())
	}
}

func (a *Answer) wantsTrailer() bool {
	for _, line := range a.request.Header.Values("TE") {
		for _, field := range strings.Split(line, ",") {
			if strings.EqualFold(strings.TrimSpace(field), "trailers") {
				return a.request.ProtoAtLeast(1, 1)
			}
		}
	}
	return false
}
