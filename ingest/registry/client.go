package registry

// The client: schemas with their references, and the cache.

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"nyala/ingest/decode"
	"nyala/internal/kafkaname"
)

// Options configures the connection to a registry.
type Options struct {
	URL                string // without user and password, because errors show it
	Username, Password string // an empty Username disables authentication
	TLS                *tls.Config
	// nil means a net.Dialer
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Login, if not nil, is called for each request. It adds the current credentials to the headers,
	// and returns the TLS configuration to use instead of TLS.
	Login func(*http.Request) (*tls.Config, error)
	// Kafka is the name of the Kafka cluster that the registry belongs to, for errors. It is "" for the
	// default one.
	Kafka string
}

// Client reads from one registry. It is safe for concurrent use.
type Client struct {
	url     string
	section string // of its settings in the node's file
	api     *sr.Client
	// turn is held during a fetch, so that partitions that need the same schema send one request.
	turn chan struct{}
	mu   struct {
		sync.Mutex
		cache map[decode.SchemaID]*decode.WriterSchema
		bytes int
	}
}

const (
	requestTimeout = 10 * time.Second // per request
	schemaBytesMax = 8 << 20          // for a response, and for a schema with its references
	referencesMax  = 1000
	cachedMax      = 4096
	cachedBytesMax = 16 << 20
)

// New creates a client. It sends no request.
func New(o Options) (*Client, error) {
	options := []sr.ClientOpt{sr.URLs(o.URL), sr.UserAgent("nyala"), sr.HTTPClient(newHTTPClient(o))}
	if o.Username != "" {
		options = append(options, sr.BasicAuth(o.Username, o.Password))
	}
	api, err := sr.NewClient(options...)
	if err != nil {
		return nil, fmt.Errorf("schema registry %s: %w", o.URL, err)
	}
	c := &Client{url: o.URL, section: kafkaname.Section(o.Kafka) + ".schema_registry", api: api, turn: make(chan struct{}, 1)}
	c.mu.cache = map[decode.SchemaID]*decode.WriterSchema{}
	return c, nil
}

// URL returns the registry's address.
func (c *Client) URL() string { return c.url }

// Cached returns a previously fetched schema, or nil.
func (c *Client) Cached(id decode.SchemaID) *decode.WriterSchema {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.cache[id]
}

func (c *Client) keep(id decode.SchemaID, s *decode.WriterSchema) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.bytes += s.Bytes()
	for other, old := range c.mu.cache {
		if len(c.mu.cache) < cachedMax && c.mu.bytes <= cachedBytesMax {
			break
		}
		c.mu.bytes -= old.Bytes()
		delete(c.mu.cache, other)
	}
	c.mu.cache[id] = s
}

// Fetch tries once to get a schema. It returns decode.ErrUnknownSchema if the registry has none
// with that id. That result is not cached, because the schema may be registered at any time.
func (c *Client) Fetch(ctx context.Context, id decode.SchemaID) (*decode.WriterSchema, error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, c.explain(ctx.Err())
	}
	if s := c.Cached(id); s != nil {
		return s, nil
	}
	s, err := c.byID(ctx, id)
	if err == nil {
		c.keep(id, s)
	}
	return s, err
}

// Newest tries once to get the newest schema of a subject. The error is decode.ErrUnknownSchema if
// the registry has no such subject.
func (c *Client) Newest(ctx context.Context, subject string) (*decode.WriterSchema, error) {
	return c.getWithReferences(ctx, versionPath(subject, -1), sr.ErrSubjectNotFound, "")
}

func versionPath(subject string, version int) string {
	if version == -1 {
		return "/subjects/" + url.PathEscape(subject) + "/versions/latest"
	}
	return fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(subject), version)
}

// response is a schema as the registry sends it. sr.Schema rejects unknown types, so a record with
// such a schema would wait indefinitely.
type response struct {
	Subject    string               `json:"subject"` // older registries omit it
	Text       string               `json:"schema"`
	Type       string               `json:"schemaType"`
	References []sr.SchemaReference `json:"references"`
}

func (c *Client) get(ctx context.Context, path string) (a response, err error) {
	if err = c.api.Do(ctx, http.MethodGet, path, nil, &a); err == nil && a.Text == "" {
		err = errors.New("its response has no schema: is the url that of its Confluent-compatible API?")
	}
	a.Type = cmp.Or(a.Type, decode.Avro)
	return a, err
}

// isAbsent reports whether a request failed with the registry's own not-found code absent.
func isAbsent(err error, absent *sr.Error) bool {
	e, ok := errors.AsType[*sr.ResponseError](err)
	return ok && e.StatusCode == http.StatusNotFound && e.ErrorCode == absent.Code
}

// getWithReferences fetches a schema with its references. absent is the registry's code for a
// missing one. A non-empty subject selects the schema's context, and may be missing too.
func (c *Client) getWithReferences(ctx context.Context, path string, absent *sr.Error, subject string) (*decode.WriterSchema, error) {
	a, err := c.get(sr.WithParams(ctx, sr.Subject(subject)), path)
	if isAbsent(err, absent) || (subject != "" && isAbsent(err, sr.ErrSubjectNotFound)) {
		return nil, decode.ErrUnknownSchema
	} else if err != nil {
		return nil, c.explain(err)
	}
	s := &decode.WriterSchema{Type: a.Type, Text: a.Text}
	within := ""
	if subject != "" {
		within, _ = splitContext(a.Subject)
	}
	// Records outlive the subjects of their schemas.
	if err := c.addReferences(sr.WithParams(ctx, sr.ShowDeleted), s, a.References, within, map[string]bool{}); err != nil {
		return nil, err
	}
	return s, nil
}

// addReferences appends the schemas in list to the references of s, each after its dependencies.
// The first schema with a name wins. A subject without a context belongs to the context within.
func (c *Client) addReferences(
	ctx context.Context, s *decode.WriterSchema, list []sr.SchemaReference, within string, seen map[string]bool,
) error {
	for _, r := range list {
		if seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		ownContext, name := splitContext(r.Subject)
		ownContext = cmp.Or(ownContext, within)
		a, err := c.get(ctx, versionPath(ownContext+name, r.Version))
		if err != nil {
			return fmt.Errorf("reference to version %d of subject %q: %w", r.Version, r.Subject, c.explain(err))
		}
		// It is counted before its dependencies are fetched, and then moved after them.
		own := &decode.WriterSchema{Name: r.Name, Type: a.Type, Text: a.Text}
		at := len(s.References)
		s.References = append(s.References, own)
		if len(s.References) > referencesMax || s.Bytes() > schemaBytesMax {
			return c.explain(fmt.Errorf("the schema has more than %d references or %d MiB", referencesMax, schemaBytesMax>>20))
		}
		if err := c.addReferences(ctx, s, a.References, ownContext, seen); err != nil {
			return err
		}
		s.References = append(append(s.References[:at], s.References[at+1:]...), own)
	}
	return nil
}
