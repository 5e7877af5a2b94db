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
	if foreign, err := c.isForeign(ctx, id, s, path, subject); err != nil {
		return nil, c.explain(err)
	} else if foreign {
		return nil, decode.ErrUnknownSchema
	}
	return s, nil
}

// isForeign reports whether the registry has evidence that a schema does not belong to a topic's
// keys or, for a strict id, none that it does. The lookup by subject does not decide that, because
// some registries ignore the subject. subject is the one with which s was found, or empty.
func (c *Client) isForeign(ctx context.Context, id decode.SchemaID, s *decode.WriterSchema, path, subject string) (bool, error) {
	ctx = sr.WithParams(ctx, sr.ShowDeleted)
	var subjects []string
	if err := c.api.Do(sr.WithParams(ctx, sr.Subject(subject)), http.MethodGet, path+"/subjects", nil, &subjects); isFailure(err) {
		return false, err
	}
	if len(subjects) > 0 {
		return !slices.ContainsFunc(subjects, func(s string) bool { return mayBeOfKeys(s, id) }), nil
	}
	// The registry lists no subjects. A topic that has a subject for its values would have one for its
	// keys, too.
	if newest, err := c.get(ctx, versionPath(id.Subject(), -1)); isFailure(err) {
		return false, err
	} else if id.Strict {
		return err != nil || newest.Text != s.Text, nil
	} else if !isAbsent(err, sr.ErrSubjectNotFound) {
		return false, nil
	}
	id.Part = decode.OfValue
	_, err := c.get(ctx, versionPath(id.Subject(), -1))
	if isFailure(err) {
		return false, err
	}
	return err == nil || subject == "", nil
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
// mirrors under a prefix or suffix, or is named after a record. For a strict id, that name must
// follow the topic's.
func mayBeOfKeys(subject string, id decode.SchemaID) bool {
	_, subject = splitContext(subject)
	topic := id.Topic
	if of, ok := strings.CutSuffix(subject, "-key"); ok {
		return topic == of || strings.HasSuffix(topic, "."+of) || strings.HasPrefix(topic, of+".")
	}
	return !strings.HasSuffix(subject, "-value") && (!id.Strict || strings.HasPrefix(subject, topic+"-"))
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
