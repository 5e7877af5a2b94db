package web

// Answer: a stream to a client that never looks whole when it is not.

import (
	"errors"
	"net/http"
	"strings"

	"nyala/connector/api"
)

// Answer is a stream of rows or events to a client. No client may take it for whole when it ended
// early:
//
//   - Before its first byte, an error still has a status of its own.
//   - After it, the connection is cut. curl, pandas and browsers all notice that.
//   - A client that sends `TE: trailers` gets the error as a trailer instead, and the connection
//     stays open.
//
// A trailer alone would not do: hardly any client reads one.
type Answer struct {
	http.ResponseWriter
	request *http.Request
	began   bool // the first byte is written
}

// NewAnswer begins the answer to a request.
func NewAnswer(w http.ResponseWriter, r *http.Request) *Answer {
	return &Answer{ResponseWriter: w, request: r}
}

// Write implements io.Writer.
func (a *Answer) Write(b []byte) (int, error) {
	if !a.began && a.wantsTrailer() {
		a.Header().Set("Trailer", api.ErrorTrailer)
	}
	a.began = true
	return a.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Fail ends the answer with an error. It returns the error if no byte is written yet: the caller
// answers with it then.
func (a *Answer) Fail(err error) error {
	if !a.began {
		return err
	}
	if a.wantsTrailer() {
		a.Header().Set(api.ErrorTrailer, strings.Join(strings.Fields(err.Error()), " "))
		return nil
	}
	out := http.NewResponseController(a.ResponseWriter)
	err = out.Flush()
	if a.request.ProtoAtLeast(1, 1) {
		panic(http.ErrAbortHandler) // the client waits for the last chunk, which never comes
	}
	// In HTTP/1.0 an answer ends where the connection is closed. Only a reset shows that it is not
	// whole.
	conn, _, herr := out.Hijack()
	if errors.Join(err, herr) != nil {
		panic(http.ErrAbortHandler)
	}
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // makes Close a reset; it fails only where the connection is broken already
	}
	conn.Close()
	return nil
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
