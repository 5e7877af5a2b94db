package debezium

// Classifying records as envelopes, notices or flattened rows, by their fields.

// part is a top-level field that helps to classify a record.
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
	definition        // a table's definition
	statement         // the DDL that led to it
	updateDescription // only MongoDB has it
	attributeOperation
	flatDeleted
	flatOperation
	wrappedSchema
	wrappedPayload
	parts
)

// flatPrefix is the prefix of the fields and headers that ExtractNewRecordState adds.
const flatPrefix = "__"

var partsByName = map[string]part{
	"before": before, "after": after, "source": source, "op": operation, "ts_ms": millis,
	"event_count": eventCount, "data_collections": dataCollections, "ddl": statement, "tableChanges": definition,
	"__deleted": flatDeleted, "__op": flatOperation, "schema": wrappedSchema, "payload": wrappedPayload,
	"updateDescription": updateDescription, "iodebeziumop": attributeOperation,
}

// shape records which parts a record has.
type shape struct {
	fields int
	has    [parts]bool
	nested [parts]bool // the part is a record

	ofCloudEvent bool // the record is the data of a CloudEvent
	foreign      bool // it has a field that such data never have
}

func (s *shape) add(p part, nested bool) {
	s.fields++
	s.foreign = s.foreign || (p != before && p != after && p != updateDescription)
	s.has[p], s.nested[p] = true, nested
}

// isEnvelope requires a nested record, because a flattened row may have columns with all these
// names.
func (s *shape) isEnvelope() bool {
	return (s.has[operation] && (s.nested[before] || s.nested[after] || s.nested[source])) || s.isEventData()
}

// isEventData reports whether the record is an envelope whose op and source are attributes.
func (s *shape) isEventData() bool {
	return s.ofCloudEvent && !s.foreign && (s.has[before] || s.has[after])
}

func (s *shape) isNotice() bool {
	heartbeat := s.fields == 1 && s.has[millis]
	transaction := s.has[eventCount] && s.has[dataCollections]
	schemaChange := s.nested[source] && (s.has[definition] || s.has[statement])
	return !s.isEnvelope() && (heartbeat || transaction || schemaChange)
}
