package peer

// Keeps HTTP requests from waiting for a node that is known to be down.

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"nyala/connector/api"
	"nyala/internal/wait"
)

const (
	recheckInterval = 250 * time.Millisecond
	// aliveLimit is how long a node with a silent peer port has to show life at its http address. It
	// may be opening its files.
	aliveLimit = 150 * time.Millisecond
)

// down returns why a request to a node through a client would only wait, or nil.
func (c *Client) down(ctx context.Context, node string, through *api.Client) error {
	if c.handshakes == nil {
		return nil
	}
	err := c.handshakes.Log.Down(node)
	if err == nil {
		return nil
	}
	if through.HTTP == c.peers {
		return &errPeerSilent{err}
	}
	ctx, cancel := context.WithTimeout(ctx, aliveLimit)
	defer cancel()
	if res, failed := through.Do(ctx, http.MethodGet, "/health", nil, nil); failed == nil {
		_, _ = io.Copy(io.Discard, res.Body) // so that the connection is reused
		res.Body.Close()
	} else if ctx.Err() != nil {
		return err
	}
	return nil
}

// do is api.Client.Do. The request and its response end as soon as the node is known to be down.
func (c *Client) do(ctx context.Context, node string, through *api.Client, method, path string, query url.Values, body any) (
	*http.Response, error) {
	if err := c.down(ctx, node, through); err != nil {
		return nil, err
	}
	watched, cancel := wait.Unless(ctx, recheckInterval, func() error { return c.down(ctx, node, through) })
	res, err := through.Do(watched, method, path, query, body)
	if err != nil {
		if ctx.Err() == nil && watched.Err() != nil {
			err = context.Cause(watched)
		}
		cancel()
		return nil, err
	}
	res.Body = watchedBody{res.Body, cancel}
	return res, nil
}

type watchedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b watchedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
