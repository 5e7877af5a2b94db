package webhdfs

// The operations on the content of files, which DataNodes serve.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

var errStalled = fmt.Errorf("no progress for %s", stallLimit)

// atDataNode asks the active NameNode for a DataNode, and calls use with its URL. After a temporary
// error, it starts over.
func (c *Client) atDataNode(ctx context.Context, r request, use func(*url.URL) error) error {
	failed := ""
	return c.withFailover(ctx, func(nameNode string) error {
		// A NameNode needs minutes to notice that a DataNode is dead. That one is excluded only once,
		// because there may be no other.
		attempt := r
		if failed != "" {
			attempt.params = maps.Clone(r.params)
			attempt.params.Set("excludedatanodes", failed)
		}
		to, err := c.send(ctx, nameNode, attempt, nil)
		if e, ok := errors.AsType[*exception](err); ok && failed != "" && e.Name != "StandbyException" {
			failed = ""
			to, err = c.send(ctx, nameNode, r, nil)
		}
		if err != nil {
			return err
		}

		err = use(to)
		failed = to.Hostname()
		return err
	})
}

// transfer sends a request to a DataNode. It sends no credentials but those in the URL, and follows no
// redirect.
func (c *Client) transfer(ctx context.Context, method string, to *url.URL, body io.Reader, size int64) (*http.Response, error) {
	server := "DataNode " + to.Host
	header := http.Header{"Content-Type": {"application/octet-stream"}}
	header.Set(forgeryHeader, "nyala")
	req := (&http.Request{Method: method, URL: to, Header: header, ContentLength: size}).WithContext(ctx)
	if size != 0 {
		req.Body = io.NopCloser(body)
	}

	response, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, c.connectionError(server, cmp.Or(context.Cause(ctx), err))
	}
	if response.StatusCode == http.StatusOK || response.StatusCode == http.StatusCreated {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20)) // the status alone also makes an error
	err = c.errorOf(server, response, text)

	// A DataNode is itself a client of HDFS, and passes on the errors of its own connections.
	if e, ok := errors.AsType[*exception](err); ok && remedies[e.Name] == "" && !errors.Is(e, fs.ErrNotExist) {
		return nil, temporary{e}
	}
	return nil, err
}

// watchdog cancels a transfer when one of its steps takes too long. The time between steps is the
// caller's, and does not count.
type watchdog struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func newWatchdog(ctx context.Context) (w watchdog) {
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	return w
}

// step begins a step, and returns the function that ends it.
func (w watchdog) step() func() bool {
	return time.AfterFunc(stallLimit, func() { w.cancel(errStalled) }).Stop
}

// download is the content of a file.
type download struct {
	watchdog
	body io.ReadCloser
	host string
}

// Read implements io.Reader.
func (d *download) Read(b []byte) (int, error) {
	defer d.step()()
	n, err := d.body.Read(b)
	if err != nil && err != io.EOF {
		err = temporary{fmt.Errorf("DataNode %s: %w", d.host, cmp.Or(context.Cause(d.ctx), err))}
	}
	return n, err
}

// Close implements io.Closer.
func (d *download) Close() error {
	defer d.cancel(nil)
	return d.body.Close()
}

func (c *Client) download(ctx context.Context, from *url.URL) (io.ReadCloser, error) {
	w := newWatchdog(ctx)
	defer w.step()()
	response, err := c.transfer(w.ctx, http.MethodGet, from, nil, 0)
	if err != nil {
		w.cancel(nil)
		return nil, err
	}
	return &download{w, response.Body, from.Host}, nil
}

func openRequest(path string, offset int64) request {
	return request{http.MethodGet, opOpen, path, url.Values{"offset": {strconv.FormatInt(offset, 10)}}}
}

// Stream reads a file from an offset, which must be 0 or before its end. A connection that breaks
// later is an error of Read.
func (c *Client) Stream(ctx context.Context, path string, offset int64) (content io.ReadCloser, _ error) {
	err := c.atDataNode(ctx, openRequest(path, offset), func(from *url.URL) (err error) {
		content, err = c.download(ctx, from)
		return err
	})
	return content, err
}

// Read returns at most length bytes of a file from an offset, or the entire rest if length is negative.
func (c *Client) Read(ctx context.Context, path string, offset, length int64) ([]byte, error) {
	r := openRequest(path, offset)
	if length >= 0 {
		r.params.Set("length", strconv.FormatInt(length, 10))
	}
	data := bytes.NewBuffer(make([]byte, 0, max(length, 0)+bytes.MinRead))
	err := c.atDataNode(ctx, r, func(from *url.URL) error {
		content, err := c.download(ctx, from)
		if err != nil {
			return err
		}
		defer content.Close()
		data.Reset()
		_, err = data.ReadFrom(content)
		return err
	})
	return data.Bytes(), err
}
