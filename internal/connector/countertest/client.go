package countertest

// A client, and its requests over HTTP.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"nyala/internal/wait"
)

// Post sends a request to any node, and returns the response. The target is a path with parameters.
type Post func(ctx context.Context, target, body string) (status int, text []byte, err error)

// Over returns a Post that calls node for the address of each request.
func Over(client *http.Client, node func() string) Post {
	return func(ctx context.Context, target, body string) (int, []byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node()+target, strings.NewReader(body))
		if err != nil {
			return 0, nil, err
		}
		res, err := client.Do(req)
		if err != nil {
			return 0, nil, err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		return res.StatusCode, text, err
	}
}

// Client sends one request at a time.
type Client struct {
	// Source is "" for a client that never retries. Otherwise it retries until it has a result, and
	// abandons some attempts early, so that they overlap.
	Source   string
	Post     Post
	Random   *rand.Rand
	Timeout  time.Duration // of an attempt
	PauseMax time.Duration // before an attempt
}

// Run adds requests to a history until ctx ends, or a response is invalid.
func (c Client) Run(ctx context.Context, h *History) error {
	for sequence := 0; c.pause(ctx); sequence++ {
		id, q := h.next(kinds[c.Random.IntN(len(kinds))])
		q.sourced = c.Source != "" && q.kind != get
		call := h.ticks.Add(1)
		got, err := c.attempt(ctx, id, q, sequence)
		for q.sourced && got.outcome == unknown {
			if !c.pause(ctx) {
				break
			}
			got, err = c.attempt(ctx, id, q, sequence)
		}
		if err != nil {
			return err
		}
		h.record(id, q, call, got)
	}
	return nil
}

func (c Client) pause(ctx context.Context) bool {
	return wait.Sleep(ctx, c.shortTime()) && ctx.Err() == nil
}

func (c Client) shortTime() time.Duration { return time.Duration(c.Random.Int64N(int64(c.PauseMax))) }

func (c Client) attempt(ctx context.Context, id int, q request, sequence int) (response, error) {
	timeout, parameters := c.Timeout, ""
	if q.sourced {
		parameters = fmt.Sprintf("&source=%s&sequence=%d", c.Source, sequence)
		if c.Random.IntN(4) == 0 {
			timeout = c.shortTime()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return q.send(ctx, c.Post, id, parameters)
}

func (q request) send(ctx context.Context, post Post, id int, parameters string) (response, error) {
	route, body := q.encode(id)
	status, text, err := post(ctx, "/api/v1/tables/counters/"+route+parameters, body)
	if err != nil {
		return response{outcome: unknown}, nil
	}
	got, ok := q.decode(status, text)
	if !ok {
		return response{}, fmt.Errorf("countertest: %s%s with %s: got %d %s", route, parameters, body, status, text)
	}
	return got, nil
}

func (q request) encode(id int) (route, body string) {
	row := func(hits int64) string { return fmt.Sprintf(`{"id":%d,"hits":%d}`, id, hits) }
	ifExpected := "&if=" + url.QueryEscape(fmt.Sprint("hits = ", q.expected))
	switch q.kind {
	case increment:
		return "rows?op=merge", row(q.amount)
	case incrementAndGet:
		return "rows?op=merge&returning=true", row(q.amount)
	case create:
		return "rows?op=upsert&if=id+is+null", row(q.amount)
	case compareAndSet:
		return "rows?op=upsert" + ifExpected, row(q.expected + q.amount)
	case compareAndAdd:
		return "rows?op=merge" + ifExpected, row(q.amount)
	case deleteIf:
		return "rows?op=delete" + ifExpected, fmt.Sprintf(`{"id":%d}`, id)
	}
	return "get", fmt.Sprintf(`{"keys":[{"id":%d}]}`, id)
}

// After these, a request without a source has written nothing.
var unwrittenCodes = []string{"not_written", "busy", "not_ready", "catalog_unavailable"}

// decode returns false for a response that no fault justifies.
func (q request) decode(status int, text []byte) (_ response, ok bool) {
	var body struct {
		Rows, Returned json.RawMessage
		Error          struct {
			Code string
			Row  json.RawMessage
		}
	}
	switch err := json.Unmarshal(text, &body); {
	case err != nil:
		return response{}, false
	case status == http.StatusOK && q.kind == get:
		return withRow(applied, body.Rows)
	case status == http.StatusOK && body.Returned != nil:
		return withRow(applied, body.Returned)
	case status == http.StatusOK:
		return response{outcome: applied}, true
	case status == http.StatusPreconditionFailed && body.Error.Row != nil:
		return withRow(failed, fmt.Appendf(nil, "[%s]", body.Error.Row))
	case status == http.StatusPreconditionFailed:
		return response{outcome: failed}, true
	case !q.sourced && slices.Contains(unwrittenCodes, body.Error.Code):
		return response{outcome: unwritten}, true
	}
	return response{outcome: unknown}, status >= 500
}

// withRow returns a response with the only row of a list, which may be null.
func withRow(o outcome, list []byte) (_ response, ok bool) {
	var rows []struct{ Hits int64 }
	if json.Unmarshal(list, &rows) != nil || len(rows) != 1 {
		return response{}, false
	}
	return response{outcome: o, hasRow: true, state: rows[0].Hits}, true
}
