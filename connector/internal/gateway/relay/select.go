package relay

// The requests of the fast path, in which a node answers a statement itself.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/aggregate"
	"nyala/connector/live"
)

// ErrSchemaChanged means that a request was made for columns that its table no longer has.
var ErrSchemaChanged = errors.New("the table's columns have changed")

// once sends a request to the first node. Unlike do, it repeats nothing, because the statement can still
// run in an engine, whose requests do that.
func (c *Cluster) once(ctx context.Context, token, path string, use func(*http.Response) error) error {
	candidates := c.candidates()
	if len(candidates) == 0 {
		return errors.New("no node responds")
	}

	r := request{method: http.MethodGet, path: path, header: http.Header{}}
	r.setToken(token)
	return c.doAt(ctx, candidates[0], time.Now(), r, func(res *http.Response) error {
		if res.StatusCode != http.StatusOK {
			return errorOf(res)
		}
		return use(res)
	})
}

// errorOf returns the error in a response of the API.
func errorOf(res *http.Response) error {
	var body struct {
		Error struct{ Code, Message string }
	}
	_ = json.NewDecoder(io.LimitReader(res.Body, messageBytesMax)).Decode(&body) // the status is enough

	switch body.Error.Code {
	case "schema_changed":
		return ErrSchemaChanged
	case "too_many_groups":
		return fmt.Errorf("%w for a node", aggregate.ErrTooManyGroups)
	}
	return errors.New(cmp.Or(body.Error.Message, res.Status))
}

func pathOf(table, resource string) string {
	return "/api/v1/tables/" + url.PathEscape(table) + "/" + resource
}

// Schema requests a table's current columns, without a second attempt.
func (c *Cluster) Schema(ctx context.Context, token, table string) (schema api.TableSchema, _ error) {
	err := c.once(ctx, token, pathOf(table, "schema"), func(res *http.Response) error { return json.NewDecoder(res.Body).Decode(&schema) })
	return schema, err
}

// Select requests rows or groups of a table of the schema main, at the instant of a snapshot, and passes on the response.
func (c *Cluster) Select(ctx context.Context, token string, s *Snapshot, table string, values url.Values, use func(io.Reader) error) error {
	values = maps.Clone(values)
	if c.ColdBytesMax > 0 {
		values.Set("max_cold_bytes", strconv.FormatInt(c.ColdBytesMax, 10))
	}
	if instant := s.fixedInstant(); instant != 0 {
		values.Set("at", strconv.FormatInt(instant, 10))
	}

	return c.once(ctx, token, pathOf(table, "select")+"?"+values.Encode(), func(res *http.Response) error {
		instant, err := strconv.ParseInt(res.Header.Get(api.TimestampHeader), 10, 64)
		if err != nil {
			return fmt.Errorf("the node has sent no timestamp: %w", err)
		}

		// These are the path and the location with which an engine would load the table.
		path := live.CatalogPath + "/v1/namespaces/main/tables/" + table
		location := "s3://" + c.Bucket() + "/" + res.Header.Get(api.TableIDHeader)
		if err := s.admitSelected(path, location, instant); err != nil {
			return err
		}
		return use(res.Body)
	})
}

// fixedInstant returns the instant at which a transaction has read a table, or else 0.
func (s *Snapshot) fixedInstant() int64 {
	s.timeline.mu.Lock()
	defer s.timeline.mu.Unlock()
	return s.instant
}

// admitSelected is admit for a table that a node has read at an instant. If that is not the snapshot's, the
// statement goes to an engine, which waits for the node, or reports what has happened.
func (s *Snapshot) admitSelected(path, location string, instant int64) error {
	t := s.timeline
	t.mu.Lock()
	defer t.mu.Unlock()

	if s.instant == 0 && instant < t.mu.latest {
		return errors.New("the node is behind a state that this connection has read")
	}
	isReplaced := s.locations[path] != "" && s.locations[path] != location
	if isReplaced || (s.instant != 0 && s.instant != instant) {
		return errors.New("the table is not the one that this transaction has read")
	}

	t.mu.latest = max(t.mu.latest, instant)
	if s.isRepeatable {
		s.instant, s.locations[path] = instant, location
	}
	return nil
}
