package nyala

// When a request is repeated, and what a failed one may have written: docs/internals/clients.md.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"
)

const (
	slowAttemptsMax = 3
	recordWait      = 2 * time.Second // for which a node awaits the record in After
	// A deadline allows for an upload at this rate.
	uploadBytesPerSecond = 128 << 10
)

// request is what do sends, and the state of its attempts.
type request struct {
	method, path string
	query        url.Values
	body         []byte
	after        After
	timeout      time.Duration // 0 means the client's
	work         time.Duration // how much longer a read may take before it counts as slow
	writes       bool          // it changes the table
	once         bool          // it is not sent again if it may have had an effect, except after a 429
	strictlyOnce bool          // nor after a 429
	expires      time.Time     // if set, it is not sent again afterwards
	// read consumes a successful response. Its error is retried, unless it is a final.
	read func(*response) error

	limit        time.Duration // 0 if the context has the deadline
	deadline     time.Time
	failed, slow int      // attempts since the last progress
	outdated     []string // the nodes of an earlier release

	uncertain bool    // a failed attempt may have been applied, even if a later one succeeded
	details   details // of the last attempt
}

// final is an error that no other attempt can cure.
type final struct{ error }

func (c *Client) do(ctx context.Context, r *request) error {
	r.timeout = cmp.Or(r.timeout, c.config.Timeout)
	r.limit = c.limit(ctx, r.timeout, len(r.body))
	r.restartDeadline()
	var last error
	for {
		at := c.current.Load()
		a := attempt{request: r, node: c.config.Nodes[at]}
		err := a.run(ctx, c)
		if f, ok := err.(final); ok || err == nil {
			return f.error
		}
		applied := r.writes && !a.wroteNothing(errorIn(err))
		r.uncertain = r.uncertain || applied
		if !isTransient(errorIn(err)) {
			return err
		}
		if ctx.Err() != context.Canceled { // a deadline may be shorter than the timeout for a node that hangs
			c.current.CompareAndSwap(at, (at+1)%int64(len(c.config.Nodes)))
		}
		if stopped := r.stopped(ctx); stopped != nil {
			return fmt.Errorf("%w; %w", cmp.Or(last, err), stopped) // err probably says only that it was interrupted
		}
		pause, again := c.next(&a, err)
		if !again || applied && r.once && (r.strictlyOnce || errorIn(err).Status != http.StatusTooManyRequests) {
			return err
		}
		if stopped := cmp.Or(sleep(ctx, r.within(pause)), r.stopped(ctx)); stopped != nil {
			return fmt.Errorf("%w; %w", err, stopped)
		} else if !r.expires.IsZero() && time.Now().After(r.expires) {
			return err
		}
		last = err
	}
}

// next counts a failed attempt, and returns the pause before the next one.
func (c *Client) next(a *attempt, err error) (pause time.Duration, again bool) {
	switch code := codeOf(err); {
	case code == "" && errors.Is(err, errSlow):
		a.slow++
		return 0, true
	case code == "not_in_yet" && a.after.timeout != "":
		return max(backoff(1), a.retryAfter), true
	case isOutdated(code) && !slices.Contains(a.outdated, a.node):
		a.outdated = append(a.outdated, a.node)
		return 0, len(a.outdated) < len(c.config.Nodes)
	}
	a.failed++
	return max(backoff(a.failed), a.retryAfter), a.failed < c.attempts()
}

// isTransient reports whether another attempt may succeed. e is zero without an error response.
func isTransient(e Error) bool {
	return e.Status == 0 || e.Status >= 500 || e.Status == http.StatusRequestTimeout || e.Status == http.StatusTooManyRequests ||
		isOutdated(e.Code)
}

// isOutdated reports whether a node lacks a route or a parameter, as one may during an upgrade.
func isOutdated(code string) bool { return code == "not_found" || code == "unknown_parameter" }

func (a *attempt) wroteNothing(e Error) bool {
	switch {
	case !a.sent:
		return true
	case e.Code == "":
		return e.Status/100 == 3 || slices.Contains([]int{400, 401, 403, 404, 405, 411, 413, 414, 431}, e.Status)
	case e.Status < 500:
		return e.Code != "sequence_cancelled"
	}
	return !a.query.Has("source") && isOneOf(e.Code, "not_ready", "busy", "provider_down", "not_written", "catalog_unavailable")
}

// limit returns how long a request may take with its retries, or 0 if the context decides that.
func (c *Client) limit(ctx context.Context, timeout time.Duration, bodyBytes int) time.Duration {
	if _, ok := ctx.Deadline(); ok {
		return 0
	}
	const century = 100 * 365 * secondsPerDay // the product must not overflow
	seconds := max(timeout.Seconds()*float64(cmp.Or(c.config.Attempts, 2)), 30) + float64(bodyBytes/uploadBytesPerSecond)
	return cmp.Or(c.config.Deadline, time.Duration(min(seconds, century)*float64(time.Second)))
}

// bounded returns a context that has a deadline, for a wait outside a request.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if limit := c.limit(ctx, c.config.Timeout, 0); limit > 0 {
		return context.WithTimeout(ctx, limit)
	}
	return ctx, func() {}
}

func (r *request) restartDeadline() { r.deadline = time.Now().Add(r.limit) }

// within shortens a wait to the deadline.
func (r *request) within(wait time.Duration) time.Duration {
	if r.limit == 0 {
		return wait
	}
	return min(wait, time.Until(r.deadline))
}

// stopped returns an error once the context or the deadline has ended the request.
func (r *request) stopped(ctx context.Context) error {
	if r.within(time.Hour) <= 0 {
		return &causedError{fmt.Errorf("no result within %s: %w", r.limit, context.DeadlineExceeded), os.ErrDeadlineExceeded}
	}
	return ctx.Err()
}

// backoff returns 25 to 50 ms after the first attempt, and twice as long after each of the next six.
func backoff(attempt int) time.Duration {
	half := 25 * time.Millisecond << min(attempt-1, 6)
	return half + rand.N(half)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
