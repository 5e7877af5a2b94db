package nyala

// One attempt of a request, and its timeouts.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A read of up to smallBodyBytes is sent in one piece with its header, so its progress is not watched.
const smallBodyBytes = 4 << 10

var (
	errSlow    = fmt.Errorf("the node is slow to respond: %w", os.ErrDeadlineExceeded)
	errStalled = fmt.Errorf("no progress within the timeout: %w", os.ErrDeadlineExceeded)
)

// attempt sends a request to one node. It uses the transport directly, which follows no redirect.
type attempt struct {
	*request
	node, token string
	timer       *time.Timer // cancels the attempt
	sent        bool        // the node may have received all of the body
	retryAfter  time.Duration

	mu struct { // the transport's goroutines and the timer use these
		sync.Mutex
		cause     error // with which the timer cancels
		connected bool
		unsent    []byte
		broken    bool // the connection did not take all that was read from unsent
		answered  bool // the upload no longer sets the timer
		ended     bool // unsent stays unsent
	}
}

func (a *attempt) run(ctx context.Context, c *Client) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.timer = time.AfterFunc(time.Hour, func() { a.locked(func() { cancel(a.mu.cause) }) })
	defer a.locked(func() {
		a.timer.Stop()
		a.mu.ended, a.sent = true, a.mu.connected && len(a.mu.unsent) == 0 && !a.mu.broken
	})
	req, err := a.prepare(ctx, c)
	if err != nil {
		return final{err}
	}
	a.locked(a.awaitLocked)
	res, err := c.transport.RoundTrip(req)
	a.locked(func() { a.mu.answered, a.mu.cause = true, errStalled })
	if err == nil {
		defer res.Body.Close()
		a.retryAfter = parseRetryAfter(res.Header.Get("Retry-After"))
		err = (&response{attempt: a, header: res.Header, content: res.Body, wait: a.timeout}).consume(res.StatusCode)
	}
	switch err.(type) {
	case nil, final, *Error:
		return err
	}
	err = cmp.Or(context.Cause(ctx), err)
	return &causedError{fmt.Errorf("nyala: %s: %s", a.node, a.redact(err.Error())), err}
}

func (a *attempt) prepare(ctx context.Context, c *Client) (*http.Request, error) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) {
			a.locked(func() {
				a.mu.connected = true
				a.awaitLocked()
			})
		},
		WroteRequest: func(info httptrace.WroteRequestInfo) { a.locked(func() { a.mu.broken = info.Err != nil }) },
	})
	req, err := http.NewRequestWithContext(ctx, a.method, a.node+a.path, bytes.NewReader(a.body))
	if err != nil {
		return nil, err
	}
	if len(a.body) > smallBodyBytes || a.writes && len(a.body) > 0 {
		a.mu.unsent = a.body
		req.Body, req.GetBody = io.NopCloser(upload{a}), nil // without GetBody, the transport cannot resend it
	}
	req.URL.RawQuery = a.query.Encode()
	if c.config.Token != nil {
		a.token = strings.TrimSpace(c.config.Token())
		req.Header.Set("Authorization", "Bearer "+a.token)
	}
	return req, nil
}

func (a *attempt) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

// awaitLocked restarts the timer while the response has not begun.
func (a *attempt) awaitLocked() {
	if a.mu.answered {
		return
	}
	wait, slow := a.timeout, time.Second<<a.slow
	if a.mu.connected {
		slow += a.work
	}
	a.mu.cause = errStalled
	if a.slow < slowAttemptsMax && slow < wait && !(a.writes && a.mu.connected) {
		wait, a.mu.cause = slow, errSlow
	}
	if a.mu.connected && a.after.timeout != "" {
		wait = max(wait, wait+recordWait) // the sum may overflow
	}
	a.timer.Reset(a.within(wait))
}

// redact removes the token, because a proxy may echo the request.
func (a *attempt) redact(text string) string {
	if a.token == "" {
		return text
	}
	return strings.ReplaceAll(text, a.token, "***")
}

// upload is the body of an attempt. The transport may still read it after the attempt, but then gets
// nothing, so a body that was incomplete stays so.
type upload struct{ *attempt }

func (u upload) Read(b []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.mu.unsent) == 0 {
		return 0, io.EOF
	} else if u.mu.ended {
		return 0, context.Canceled
	}
	u.awaitLocked()
	n := copy(b, u.mu.unsent)
	u.mu.unsent = u.mu.unsent[n:]
	return n, nil
}

func parseRetryAfter(text string) time.Duration {
	if text == "" {
		return 0
	} else if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		return time.Until(at)
	}
	return 0
}
