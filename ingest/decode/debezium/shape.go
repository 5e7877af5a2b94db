package debezium

// Tells envelopes, notices and flattened rows apart by their fields.

// part is a field at the top of a record that says what the record is.
type part uint8

const (
	otherPart part = iota
	before
	after
	source
	operation
	millis
	eventCount
	dataCollections
	definition // of a table
	flatDeleted
	flatOperation
	wrappedSchema
	wrappedPayload
	parts
)

// flatPrefix begins the names of the fields and headers that ExtractNewRecordState adds.
const flatPrefix = "__"

var partsByName = map[string]part{
	"before": before, "after": after, "source": source, "op": operation, "ts_ms": millis,
	"event_count": eventCount, "data_collections": dataCollections, "ddl": definition, "tableChanges": definition,
	"__deleted": flatDeleted, "__op": flatOperation, "schema": wrappedSchema, "payload": wrappedPayload,
}

// shape is which parts a record has.
type shape struct {
	fields int
	has    [parts]bool
	nested [parts]bool // the part is a record
}

func (s *shape) add(p part, nested bool) {
	s.fields++
	s.has[p], s.nested[p] = true, nested
}

// isEnvelope asks for a nested record, because a flattened row may have columns of all these names.
func (s *shape) isEnvelope() bool {
	return s.has[operation] && (s.nested[before] || s.nested[after] || s.nested[source])
}

func (s *shape) isNotice() bool {
	heartbeat := s.fields == 1 && s.has[millis]
	transaction := s.has[eventCount] && s.has[dataCollections]
	return !s.isEnvelope() && (heartbeat || transaction || s.nested[source] && s.has[definition])
}
