package ingest

// How a converter gets the schemas that records name.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/internal/wait"
)

// schemaSource gives one converter the schemas that are at hand, and fetches the others between
// conversions. So no chunk is open while the registry is waited for.
type schemaSource struct {
	registry *registry.Client // nil: the configuration names none
	// answers are those for the records at hand; nil: the registry has no such schema. The client's
	// cache would not do: it may drop a schema before the record is converted again.
	answers map[decode.SchemaID]*decode.WriterSchema
	missing decode.SchemaID // asked for last, and not at hand
}

// answersMax bounds the answers that a converter keeps.
const answersMax = 64

// Schema implements decode.Schemas.
func (s *schemaSource) Schema(id decode.SchemaID) (*decode.WriterSchema, error) {
	found, answered := s.answers[id]
	if found == nil && s.registry != nil {
		found = s.registry.Cached(id)
	}
	switch {
	case found != nil:
		return found, nil
	case answered:
		return nil, decode.ErrUnknownSchema
	}
	s.missing = id
	return nil, decode.ErrWait
}

// forget drops the answers. A schema that was unknown may be known for later records.
func (s *schemaSource) forget() { s.answers = nil }

// registryLag is how long a server of a registry may lack a schema that another one has registered.
const registryLag = 5 * time.Second

// waiting is the outcome for a record of that time whose schema is missing.
func (s *schemaSource) waiting(written time.Time) *refusal {
	id := s.missing
	why := &refusal{message: "waits for schema " + id.String()}
	if s.registry != nil {
		why.message += " from the schema registry " + s.registry.URL()
	}
	why.await = func(ctx context.Context) error {
		if err := s.fetch(ctx, id, written); err != nil {
			return fmt.Errorf("waits for schema %s: %w", id, err)
		}
		return nil
	}
	return why
}

// fetch tries once to get the registry's answer.
func (s *schemaSource) fetch(ctx context.Context, id decode.SchemaID, written time.Time) error {
	if s.registry == nil {
		return errors.New("the configuration of this node has no kafka.schema_registry")
	}
	found, err := s.registry.Fetch(ctx, id)
	if age := time.Since(written); errors.Is(err, decode.ErrUnknownSchema) && age.Abs() < registryLag {
		wait.Sleep(ctx, registryLag-age)
		found, err = s.registry.Fetch(ctx, id)
	}
	if err != nil && !errors.Is(err, decode.ErrUnknownSchema) {
		return err
	}
	if s.answers == nil || len(s.answers) >= answersMax {
		s.answers = map[decode.SchemaID]*decode.WriterSchema{}
	}
	s.answers[id] = found
	return nil
}
