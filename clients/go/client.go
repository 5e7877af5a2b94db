// Package nyala is a client for Nyala's tables: gets, puts, scans, and a Writer that stores each row
// exactly once. docs/query/clients.md in Nyala's repository is its manual.
//
// Clients, tables and writers are safe for concurrent use.
//
// With a token or a certificate, a client uses only https. It follows no redirect, uses no proxy
// from the environment, and keeps the token out of its errors.
//
// # Types
//
//	column                          field
//	integers, floats, bool, string  the same; NaN and the infinities are strings, and need an any
//	decimal                         json.Number
//	timestamp                       time.Time
//	date, uuid                      string, or a type with MarshalText and UnmarshalText
//	binary                          []byte
//	json                            json.RawMessage, or any type
//	list, map, struct               a slice, a map, a struct
//	nullable                        a pointer
//
// In a map[string]any, numbers are json.Number, and times and bytes are their text.
package nyala

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// Config describes a cluster. Only Nodes is required.
type Config struct {
	Nodes             []string      // host:port or a URL. With a token or a certificate, host:port means https
	Token             func() string // called for each request, so that the token can be renewed
	CAFile            string        // PEM; "" means the system's CAs
	CertFile, KeyFile string        // PEM; a client certificate, for a proxy that requires one
	Timeout           time.Duration // how long a node may make no progress; 0 means 15s
	Attempts          int           // of one request, on all nodes together; 0 means 10
}

// Client sends requests to one node, and moves to the next when that one fails.
type Client struct {
	config    Config // its Nodes are URLs
	transport *http.Transport
	current   atomic.Int64 // the index of the node in use
}

// Error is an error response of a node. Match on its Code.
type Error struct {
	Node    string
	Status  int    // of HTTP
	Code    string // such as table_not_found; "" if the response is not Nyala's
	Message string
}

func (e *Error) Error() string {
	return fmt.Sprintf("nyala: %s: %s (%s)", e.Node, e.Message, strings.TrimSpace(fmt.Sprint(e.Status, " ", e.Code)))
}

// ErrUnknownOutcome is in the error of a write of which any rows may have been stored.
var ErrUnknownOutcome = errors.New("the rows may have been written")

// New creates a client. It does not connect yet.
func New(c Config) (*Client, error) {
	if len(c.Nodes) == 0 || c.Timeout < 0 || c.Attempts < 0 {
		return nil, errors.New("nyala: want at least one node, and no negative Timeout or Attempts")
	}
	c.Timeout, c.Attempts = cmp.Or(c.Timeout, 15*time.Second), cmp.Or(c.Attempts, 10)
	settings, err := c.tls()
	if err != nil {
		return nil, fmt.Errorf("nyala: %w", err)
	}
	scheme := "http"
	if c.Token != nil || c.CAFile != "" || c.CertFile != "" {
		scheme = "https"
	}
	c.Nodes = append([]string(nil), c.Nodes...)
	for i, node := range c.Nodes {
		if !strings.Contains(node, "://") {
			node = scheme + "://" + node
		}
		u, err := url.Parse(node)
		if err != nil || u.Host == "" || strings.ContainsAny(node, "@?#") || u.Scheme != scheme && u.Scheme != "https" {
			return nil, fmt.Errorf("nyala: node %d: want host:port or %s://host:port", i+1, scheme) // its text may hold a password
		}
		c.Nodes[i] = strings.TrimRight(node, "/")
	}
	client := &Client{config: c, transport: &http.Transport{TLSClientConfig: settings, TLSHandshakeTimeout: c.Timeout,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, DisableCompression: true}}
	client.current.Store(rand.Int64N(int64(len(c.Nodes))))
	return client, nil
}

func (c Config) tls() (*tls.Config, error) {
	settings := &tls.Config{}
	if c.CAFile != "" {
		pem, err := os.ReadFile(c.CAFile)
		settings.RootCAs = x509.NewCertPool()
		if err != nil || !settings.RootCAs.AppendCertsFromPEM(pem) {
			return nil, cmp.Or(err, fmt.Errorf("%s has no PEM certificate", c.CAFile))
		}
	}
	if c.CertFile == "" && c.KeyFile == "" {
		return settings, nil
	}
	pair, err := tls.LoadX509KeyPair(c.CertFile, c.KeyFile)
	settings.Certificates = []tls.Certificate{pair}
	return settings, err
}

// Close closes the idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// request is what do sends, with the same bytes to each node.
type request struct {
	method, path string
	query        url.Values
	body         []byte
	timeout      time.Duration // 0 means the client's
	writes       bool          // it changes rows
	once         bool          // it is not sent again if it may have had an effect
	// read consumes a successful response. Its error is retried, unless it is a final.
	read func(http.Header, io.Reader) error
}

// final is an error that no other attempt can cure.
type final struct{ error }

// unwritten has the codes of status 503 with which a put without a source has written nothing.
var unwritten = map[string]bool{"not_ready": true, "busy": true, "provider_down": true, "not_written": true, "catalog_unavailable": true}

func (c *Client) do(ctx context.Context, r request) (err error) {
	uncertain := false
	for attempt := 1; ; attempt++ {
		at := c.current.Load()
		var sent bool
		if sent, err = c.attempt(ctx, c.config.Nodes[at], r); err == nil {
			return nil
		}
		response, _ := err.(*Error)
		last, rejected := err.(final)
		if rejected {
			err = last.error
		}
		rejected = rejected || response != nil && response.Status < 500
		harmless := !sent || response != nil && (rejected || unwritten[response.Code] && !r.query.Has("source"))
		uncertain = uncertain || r.writes && !harmless
		if !rejected && ctx.Err() != context.Canceled { // a deadline may be shorter than the timeout for a node that hangs
			c.current.CompareAndSwap(at, (at+1)%int64(len(c.config.Nodes)))
		}
		if rejected || uncertain && r.once || attempt == c.config.Attempts || ctx.Err() != nil {
			break
		}
		if stopped := pause(ctx, attempt); stopped != nil {
			err = fmt.Errorf("%w; %w", err, stopped)
			break
		}
	}
	if uncertain {
		return fmt.Errorf("%w; %w", err, ErrUnknownOutcome)
	}
	return err
}

// pause waits for 25 to 50 ms after the first attempt, and twice as long after each of the next six.
func pause(ctx context.Context, attempt int) error {
	half := 25 * time.Millisecond << min(attempt-1, 6)
	select {
	case <-time.After(half + rand.N(half)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// attempt sends a request to one node. It uses the transport directly, which follows no redirect.
func (c *Client) attempt(ctx context.Context, node string, r request) (sent bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := cmp.Or(r.timeout, c.config.Timeout)
	timer := time.AfterFunc(timeout, func() { cancel(fmt.Errorf("no progress for %s: %w", timeout, os.ErrDeadlineExceeded)) })
	defer timer.Stop()
	// The transport takes a second connection for a write only if it sent nothing on the first.
	trace := &httptrace.ClientTrace{GetConn: func(string) { sent = false }, GotConn: func(httptrace.GotConnInfo) { sent = true }}
	req, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), r.method, node+r.path, bytes.NewReader(r.body))
	if err != nil {
		return false, final{err}
	}
	req.URL.RawQuery = r.query.Encode()
	token := ""
	if c.config.Token != nil {
		token = strings.TrimSpace(c.config.Token())
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := c.transport.RoundTrip(req)
	if err != nil {
		return sent, fmt.Errorf("nyala: %s: %w", node, err)
	}
	defer res.Body.Close()
	body := &watched{res.Body, node, timer, timeout}
	switch {
	case res.StatusCode/100 != 2:
		return true, errorOf(node, res.StatusCode, body, token)
	case res.ContentLength < 0 && res.TransferEncoding == nil:
		return true, final{fmt.Errorf("nyala: %s: the response has no length or chunks, so it may be truncated: use HTTP/1.1", node)}
	}
	return true, r.read(res.Header, body)
}

func errorOf(node string, status int, body io.Reader, token string) *Error {
	text, _ := io.ReadAll(io.LimitReader(body, 64<<10)) // the status is enough
	if token != "" {
		text = bytes.ReplaceAll(text, []byte(token), []byte("***")) // a proxy may echo the request
	}
	var out struct {
		Error struct{ Code, Message string }
	}
	if json.Unmarshal(text, &out) != nil || out.Error.Code == "" {
		out.Error.Message = fmt.Sprintf("%s: %.200q", http.StatusText(status), text)
	}
	return &Error{node, status, out.Error.Code, out.Error.Message}
}

// watched is a response body whose timeout runs only during a read, because its consumer may be slow.
type watched struct {
	body    io.Reader
	node    string
	timer   *time.Timer
	timeout time.Duration
}

func (w *watched) Read(b []byte) (int, error) {
	w.timer.Reset(w.timeout)
	defer w.timer.Stop()
	n, err := w.body.Read(b)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("nyala: %s: the response is incomplete: %w", w.node, err)
	}
	return n, err
}

// into returns a request's read function that decodes the complete response.
func into(out any) func(http.Header, io.Reader) error {
	return func(_ http.Header, body io.Reader) error {
		text, err := io.ReadAll(body)
		if err != nil {
			return err
		}
		return decode(text, out)
	}
}

// decode keeps numbers exact: in an interface, they become json.Number.
func decode(text []byte, out any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(out); err != nil {
		return final{fmt.Errorf("nyala: decoding the response: %w", err)}
	}
	return nil
}

// encode appends a line of JSON. It escapes no HTML, because a json column stores text as written.
func encode(lines []byte, value any) ([]byte, error) {
	b := bytes.NewBuffer(lines)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return b.Bytes(), err
}
