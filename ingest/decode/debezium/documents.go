package debezium

// Rows that are JSON in a string: MongoDB's documents, and the payloads of the outbox router.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/schema"
)

// IDField is the key of a MongoDB document. The record's key calls it id.
const IDField = "_id"

const wantDocument = "the document in after: set Debezium's capture.mode=change_streams_update_full. If it is set, the document " +
	"was deleted before MongoDB looked it up and no data is missing; capture.mode.full.update.type=post_image avoids that"

// documents reads such rows with the JSON format, which knows MongoDB's extended JSON.
type documents struct {
	row, deletion, id documentPart
}

// documentPart is some columns of a document.
type documentPart struct {
	paths   map[int][]string
	entire  bool          // the other fields are unknown
	decoder *json.Decoder // created on first use
}

func (d *documents) init(o *decode.Options, ofDeletion []int) {
	d.row.paths = map[int][]string{}
	d.deletion.paths = map[int][]string{}
	d.id.paths = map[int][]string{}
	d.row.entire = true
	for column := range o.Schema.Columns {
		path, inEnvelope := paths(o, column)
		if path == nil || inEnvelope != nil {
			continue
		}
		d.row.paths[column] = path
		if slices.Contains(ofDeletion, column) {
			d.deletion.paths[column] = path
			if path[0] == IDField {
				d.id.paths[column] = path
			}
		}
	}
}

func (p *documentPart) read(row *decode.Row, text []byte) decode.Reason {
	if p.decoder == nil {
		o := row.Options.Part(p.paths)
		if p.entire {
			o = row.Options
			o.Paths = p.paths
			o.Changes = false
		}
		p.decoder = json.NewPart(o)
	}
	return row.ValueBy(p.decoder, text)
}

// document returns the row of the current record if it is a document, and otherwise nil.
func (e *events) document(value []byte, deletion bool) []byte {
	if text := e.encoding.rowText(value, deletion); json.IsObject(text) {
		return text
	}
	return nil
}

// readRow is encoding.readRow for a row of either kind.
func (e *events) readRow(value []byte, deletion bool) (found bool, reason decode.Reason) {
	switch text := e.document(value, deletion); {
	case text == nil:
		return e.encoding.readRow(value, deletion)
	case deletion && !e.history:
		return true, e.documents.deletion.read(e.row, text)
	default:
		reason = e.documents.row.read(e.row, text)
		fields := e.documents.row.decoder.Fields()
		if !e.row.Options.GuessesTypes() {
			fields = withExtendedTypes(fields, text)
		}
		e.encoding.list(fields)
		return true, reason
	}
}

// eachOfBefore is encoding.eachOfBefore for a row of either kind.
func (e *events) eachOfBefore(value []byte, visit visitor) decode.Reason {
	if text := e.document(value, true); text != nil {
		eachOfTextKey(text, visit)
		return ""
	}
	return e.encoding.eachOfBefore(value, visit)
}

// readKey is encoding.readKey for a row of either kind.
func (e *events) readKey(key []byte) decode.Reason {
	if found, reason := e.readID(key); found || reason != "" {
		return reason
	}
	return e.encoding.readKey(key)
}

// readDeletionAsRow is readDeletion for a history. MongoDB's delete has its _id only in the key.
func (e *events) readDeletionAsRow(value []byte) decode.Reason {
	reason := e.readDeletion(value)
	for column := range e.documents.id.paths {
		if !e.lacks(column) {
			return reason
		}
	}
	if reason == "" && e.row.Record.Key != nil {
		_, reason = e.readID(e.row.Record.Key)
	}
	return reason
}

// readID fills the columns of _id from a key whose only field is id. That field has the _id as JSON
// in a string, or the _id itself after ExtractNewDocumentState. A tombstone does not show which, so
// a string counts as JSON if it contains an object or a quoted string. Numbers are the same in both.
func (e *events) readID(key []byte) (found bool, reason decode.Reason) {
	if len(e.documents.id.paths) == 0 {
		return false, ""
	}
	var id []byte
	others := false
	reason = e.encoding.eachOfKey(key, func(name, value []byte, _ bool) {
		if string(name) == "id" {
			id = value
		} else if string(name) != RoutedField {
			others = true
		}
	})
	if reason != "" || id == nil || others {
		return false, reason
	}
	flattened := e.row.Record.Value != nil && e.encoding.currentShape().has[flatDeleted]
	if text := word(id); !flattened && (byteAt(text, 0) == '{' || byteAt(text, 0) == '"') {
		if end, fault := decode.SkipValue(text, 0, 0); fault == "" && end == len(text) {
			id = text
		}
	}
	if e.documents.id.read(e.row, slices.Concat([]byte(`{"`+IDField+`":`), id, []byte("}"))) != "" {
		return true, decode.BadKey
	}
	return true, ""
}

// extendedKinds has the column kinds for the objects of extended JSON that are single values. Each
// decimal has its own scale.
var extendedKinds = map[string]schema.Kind{
	"$oid": schema.String, "$date": schema.Timestamp, "$numberLong": schema.Int64, "$numberInt": schema.Int64,
	"$numberDouble": schema.Float64, "$numberDecimal": schema.String, "$binary": schema.Binary,
}

// withExtendedTypes corrects the types of a document's new fields.
func withExtendedTypes(fields []decode.Field, text []byte) []decode.Field {
	fields = slices.Clone(fields)
	for c := enter(text, decode.Space(text, 0)); len(fields) > 0 && c.next(); {
		if c.first() != '{' {
			continue
		}
		i := slices.IndexFunc(fields, func(f decode.Field) bool { return f.Name == string(c.name) })
		if inner := enter(text, c.at); i >= 0 && inner.next() && extendedKinds[string(inner.name)] != 0 {
			fields[i].Type = schema.Type{Kind: extendedKinds[string(inner.name)]}
			fields[i].Fields = nil
		}
	}
	return fields
}
