package stall

// The Transport, which repeats requests.

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"nyala/internal/wait"
)

const (
	pauseMin, pauseMax = 100 * time.Millisecond, time.Second // after a rejection
	rejectionMax       = 4 << 10                             // bytes of a rejection that are searched for its code

	// A large request may be silent this many times longer, because its end waits in the socket's buffer.
	// So may a POST, with which the server assembles an upload.
	largeBytes, largeFactor = 64 << 10, 8
)

// Transport repeats the requests of a Run until they get a response that is not temporary. It passes other
// requests on unchanged. It also leaves failed connections to the S3 client, which retries them for a few seconds.
type Transport struct{ http.RoundTripper }

var errSilent = fmt.Errorf("the server has fallen silent: %w", io.ErrUnexpectedEOF)

// IsTemporary reports whether a status says that the server is overloaded or down.
func IsTemporary(status int) bool {
	return status == http.StatusTooManyRequests || (status >= http.StatusInternalServerError && status != http.StatusNotImplemented)
}

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	w := watchOf(ctx)
	if w == nil {
		return t.RoundTripper.RoundTrip(request)
	}
	e := &exchange{watch: w, request: request}
	if request.Body != nil {
		e.content = make([]byte, request.ContentLength)
		_, err := io.ReadFull(request.Body, e.content)
		if err := errors.Join(err, request.Body.Close()); err != nil {
			return nil, err
		}
	}

	for pauses := wait.Jittered(pauseMin, pauseMax); ctx.Err() == nil; {
		switch response, err := e.attempt(t.RoundTripper); {
		case errors.Is(err, errSilent):
			continue
		case err != nil:
			w.fail(err.Error())
			return nil, err
		case IsTemporary(response.StatusCode):
			w.fail(describe(response))
			wait.Sleep(ctx, pauses.NextBackOff())
		default:
			w.progress()
			return response, nil
		}
	}
	return nil, ctx.Err()
}

// describe closes a rejection, and returns its status and its S3 error code.
func describe(response *http.Response) string {
	defer response.Body.Close()
	var rejection struct{ Code string }
	text, _ := io.ReadAll(io.LimitReader(response.Body, rejectionMax)) // the status is enough
	_ = xml.Unmarshal(text, &rejection)                                // a proxy sends no code
	return strings.TrimSpace(response.Status + " " + rejection.Code)
}

// exchange is one request, with all its attempts.
type exchange struct {
	watch   *watch
	request *http.Request
	content []byte
	sent    atomic.Int64 // the most bytes of content that an attempt has sent; sending them again is no progress
}

// attempt sends the request once. It fails with errSilent if no byte moves for too long, and so do the reads of its response.
func (e *exchange) attempt(to http.RoundTripper) (*http.Response, error) {
	silence := e.watch.silence()
	if len(e.content) > largeBytes || e.request.Method == http.MethodPost {
		silence *= largeFactor
	}
	ctx, cancel := context.WithCancelCause(e.request.Context())
	a := &attempt{exchange: e, ctx: ctx, cancel: cancel, silence: silence}
	a.timer = time.AfterFunc(silence, func() {
		if ctx.Err() == nil {
			e.watch.doubleSilence()
			cancel(errSilent)
		}
	})

	request := e.request.WithContext(ctx)
	if e.content != nil {
		request.Body = io.NopCloser(requestBody{a, bytes.NewReader(e.content)})
	}
	response, err := to.RoundTrip(request)
	a.timer.Stop()
	if err != nil {
		cancel(nil)
		return nil, a.explain(err)
	}
	response.Body = responseBody{a, response.Body, response.StatusCode < http.StatusMultipleChoices}
	return response, nil
}

type attempt struct {
	*exchange
	ctx     context.Context
	cancel  context.CancelCauseFunc
	silence time.Duration
	timer   *time.Timer // runs while the attempt waits for the server
}

func (a *attempt) explain(err error) error {
	if err != nil && err != io.EOF && errors.Is(context.Cause(a.ctx), errSilent) {
		return errSilent
	}
	return err
}

type requestBody struct {
	*attempt
	unsent *bytes.Reader
}

// Read implements io.Reader.
func (b requestBody) Read(into []byte) (int, error) {
	b.timer.Reset(b.silence)
	if sent := b.unsent.Size() - int64(b.unsent.Len()); sent > b.sent.Load() {
		b.sent.Store(sent)
		b.watch.progress()
	}
	return b.unsent.Read(into)
}

type responseBody struct {
	*attempt
	body      io.ReadCloser
	isSuccess bool
}

// Read implements io.Reader.
func (b responseBody) Read(into []byte) (int, error) {
	b.timer.Reset(b.silence)
	n, err := b.body.Read(into)
	b.timer.Stop()
	if n > 0 && b.isSuccess {
		b.watch.progress()
	}
	return n, b.explain(err)
}

// Close implements io.Closer.
func (b responseBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
