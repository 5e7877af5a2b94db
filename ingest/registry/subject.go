package registry

// Lookups by id within a subject: contexts, and keys that only appear to have a schema id.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"nyala/ingest/decode"
)

// byID passes the subject, as Confluent's consumers do, because each registry context has its own
// ids. It then retries without one: schemas of mirrored topics and of the record name strategies
// are under other subjects.
func (c *Client) byID(ctx context.Context, id decode.SchemaID) (s *decode.WriterSchema, err error) {
	if id.IsGUID() {
		return c.getWithReferences(ctx, "/schemas/guids/"+id.String(), sr.ErrSchemaNotFound, "")
	}
	path := "/schemas/ids/" + id.String()
	if id.Topic == "" {
		return c.getWithReferences(ctx, path, sr.ErrSchemaNotFound, "")
	}
	subject := id.Subject()
	if s, err = c.getWithReferences(ctx, path, sr.ErrSchemaNotFound, subject); errors.Is(err, decode.ErrUnknownSchema) {
		subject = ""
		s, err = c.getWithReferences(ctx, path, sr.ErrSchemaNotFound, "")
	}
	if err != nil || !id.Doubtful {
		return s, err
	}
	if ofKeys, err := c.isOfKeys(ctx, id, s, path, subject); err != nil {
		return nil, c.explain(err)
	} else if !ofKeys {
		return nil, decode.ErrUnknownSchema
	}
	return s, nil
}

// isOfKeys reports whether the registry has evidence that a schema belongs to a topic's keys. The
// lookup by subject does not decide that, because some registries ignore the subject. subject is the
// one with which s was found, or empty.
func (c *Client) isOfKeys(ctx context.Context, id decode.SchemaID, s *decode.WriterSchema, path, subject string) (bool, error) {
	ctx = sr.WithParams(ctx, sr.ShowDeleted)
	var subjects []string
	if err := c.api.Do(sr.WithParams(ctx, sr.Subject(subject)), http.MethodGet, path+"/subjects", nil, &subjects); isFailure(err) {
		return false, err
	}
	if len(subjects) > 0 {
		return slices.ContainsFunc(subjects, func(s string) bool { return mayBeOfKeys(s, id) }), nil
	}

	// The registry lists no subjects, so only the topic's newest key schema can be recognized.
	newest, err := c.get(ctx, versionPath(id.Subject(), -1))
	if isFailure(err) {
		return false, err
	}
	return err == nil && newest.Text == s.Text, nil
}

// isFailure reports whether a retry may succeed. A missing or forbidden route is a final answer.
func isFailure(err error) bool {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		answers := []int{http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}
		return !slices.Contains(answers, e.StatusCode)
	}
	_, otherAnswer := errors.AsType[*json.UnmarshalTypeError](err)
	return err != nil && !otherAnswer
}

// mayBeOfKeys reports whether a subject is the key subject of a topic, or of a topic that it
// mirrors under a prefix or suffix, or is named after the topic and a record.
func mayBeOfKeys(subject string, id decode.SchemaID) bool {
	_, subject = splitContext(subject)
	topic := id.Topic
	if of, ok := strings.CutSuffix(subject, "-key"); ok {
		return topic == of || strings.HasSuffix(topic, "."+of) || strings.HasPrefix(topic, of+".")
	}
	return !strings.HasSuffix(subject, "-value") && strings.HasPrefix(subject, topic+"-")
}

// splitContext splits ":.eu:orders-value" after its context. Most subjects have none.
func splitContext(subject string) (within, name string) {
	if strings.HasPrefix(subject, ":.") {
		if end := strings.IndexByte(subject[1:], ':'); end >= 0 {
			return subject[:end+2], subject[end+2:]
		}
	}
	return "", subject
}
