package convert

// Resolving the schemas that records refer to.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/internal/codes"
	"nyala/internal/recordformat"
	"nyala/internal/wait"
)

// Schemas provides a converter with the schemas that are already fetched, and fetches others
// between conversions. No chunk is therefore open while it waits for the registry.
type Schemas struct {
	registry *registry.Client // nil if none is configured
	// optional is set for json-schema, which does not require a registry. Without one, a schema is
	// unknown instead of blocking its partition.
	optional bool
	// answers holds the registry's responses for the current records; a nil value means that the
	// schema does not exist. The client's cache is not enough: it may evict a schema before the
	// record is converted again.
	answers map[decode.SchemaID]*decode.WriterSchema
	missing decode.SchemaID // the last schema that was requested and is not fetched yet
}

// NewSchemas returns the schemas for a format with these options. client may be nil.
func NewSchemas(o *decode.Options, client *registry.Client) *Schemas {
	return &Schemas{registry: client, optional: recordformat.Of(o.Format).JSONSchemas}
}

// answersMax bounds the answers that a converter keeps.
const answersMax = 64

// Schema implements decode.Schemas.
func (s *Schemas) Schema(id decode.SchemaID) (*decode.WriterSchema, error) {
	found, answered := s.answers[id]
	if found == nil && s.registry != nil {
		found = s.registry.Cached(id)
	}
	switch {
	case found != nil:
		return found, nil
	case answered || (s.optional && s.registry == nil):
		return nil, decode.ErrUnknownSchema
	}
	s.missing = id
	return nil, decode.ErrWait
}

// ForgetSchemas drops the registry's answers. An unknown schema may exist by the time of later records.
func (c *Converter) ForgetSchemas() { c.schemas.answers = nil }

// registryLag is how long one registry server may lack a schema that another has registered.
const registryLag = 5 * time.Second

// Waiting returns the outcome for a record, written at that time, whose schema is not fetched yet.
func (s *Schemas) Waiting(written time.Time) *Rejection {
	id := s.missing
	why := &Rejection{Message: "waits for schema " + id.String()}
	if s.registry != nil {
		why.Message += " from the schema registry " + s.registry.URL()
	}
	why.Await = func(ctx context.Context) error {
		if err := s.fetch(ctx, id, written); err != nil {
			return fmt.Errorf("waits for schema %s: %w", id, err)
		}
		return nil
	}
	return why
}

// fetch tries once to get the schema from the registry.
func (s *Schemas) fetch(ctx context.Context, id decode.SchemaID, written time.Time) error {
	if s.registry == nil {
		return errors.New("the Kafka cluster has no schema_registry in this node's file")
	}
	found, err := s.registry.Fetch(ctx, id)
	if age := time.Since(written); errors.Is(err, decode.ErrUnknownSchema) && age.Abs() < registryLag {
		wait.Sleep(ctx, registryLag-age)
		found, err = s.registry.Fetch(ctx, id)
	}
	if err != nil && !errors.Is(err, decode.ErrUnknownSchema) {
		return codes.Errorf(codes.SchemaRegistry, "%w", err)
	}
	if s.answers == nil || len(s.answers) >= answersMax {
		s.answers = map[decode.SchemaID]*decode.WriterSchema{}
	}
	s.answers[id] = found
	return nil
}
