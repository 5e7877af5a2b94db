// Package translate reads the formats whose records it first rewrites as JSON rows.
//
// A Translator knows one source: where its rows are, and what each does to the table. Package
// decode/json and decode.Batches do the rest, so a new source needs no code for columns, nested
// types, rescue, schema evolution or transforms. That costs a second pass over each row, which a
// format that fills the columns itself avoids.
//
// The packages below this one are the translators. None has goroutines or does I/O.
//
// They belong to the layer of ingest, like everything below internal/ingest. They cannot be below the
// directory ingest itself: inference and the checks of a definition, in connector, use their parsers
// and cannot import ingest/internal, and a public path would freeze their signatures.
package translate

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Translator rewrites records as rows. It belongs to one worker.
type Translator interface {
	// Translate adds the rows of a record that has a value. They must depend on nothing but the
	// record and the settings. The error is a *decode.BadRecord. A record without rows is skipped.
	Translate(r *decode.Record, out *Rows) error
}

// Rows collects the rows of one record.
type Rows struct {
	text []byte
	rows []row
	err  error
}

type row struct {
	op    batch.Op
	end   int // in Rows.text
	types []decode.Field
}

// BytesMax bounds the JSON of a record's rows, which may repeat parts of the record.
const BytesMax = 64 << 20

// Add copies a row, which is a JSON object.
//
// batch.Upsert stands for the connector's own operation. With batch.Merge, absent fields keep their
// values. With batch.Delete, which needs write: changes, only the primary key and the version are read.
//
// types has the source's types of the fields, for schema evolution. If it is nil, the values decide.
// The same schema should have the same slice, so that it is compared with the table only once.
func (o *Rows) Add(op batch.Op, object []byte, types []decode.Field) {
	if len(o.text)+len(object) > BytesMax || len(o.rows) == decode.ElementsMax {
		o.err = &decode.BadRecord{Reason: decode.TooLarge, Want: "smaller batches from the producer",
			Got: fmt.Sprintf("more than %d rows, or rows of more than %d bytes", decode.ElementsMax, BytesMax)}
	}
	if o.err == nil {
		if len(o.text)+len(object) > cap(o.text) { // append would grow it by only a quarter
			o.text = slices.Grow(o.text, min(len(o.text)+len(object), BytesMax-len(o.text)))
		}
		o.text = append(o.text, object...)
		o.rows = append(o.rows, row{op, len(o.text), types})
	}
}

// Err reports that the rows exceed a limit. The record is then rejected, so a translator can stop.
func (o *Rows) Err() error { return o.err }

// AppendBinary appends the JSON for a binary column. Its line break keeps the base64 from being
// rejected as hexadecimal digits.
func AppendBinary(dst, value []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), value), `\n"`...)
}

// format is the decode.ArraySplitter for a Translator.
type format struct {
	*json.Decoder
	translator Translator
	op         batch.Op // the connector's
	out        Rows
	types      []decode.Field // of the row that was read last
}

// New creates the format of a translator. Options.Rows must be decode.WholeValue.
func New(o decode.Options, t Translator) (decode.Format, error) {
	op := o.Op
	o.Op = batch.Merge // any row may be one
	d, err := json.New(o)
	if err != nil {
		return nil, err
	}
	d.Options.Op = op
	return &format{Decoder: d, translator: t, op: op}, nil
}

// KeptBytesMax bounds the memory that a format keeps between records. Each partition has its own.
const KeptBytesMax = 64 << 10

// SplitArrays implements decode.ArraySplitter. The elements own their memory if they are large.
func (f *format) SplitArrays(_ []byte, to *decode.Batches) decode.Reason {
	f.out, f.types = Rows{text: f.out.text[:0], rows: f.out.rows[:0]}, nil
	err := cmp.Or(f.translator.Translate(f.Record, &f.out), f.out.err)
	out := f.out
	if cap(out.text) > KeptBytesMax {
		f.out = Rows{}
	}
	if err != nil {
		bad := &decode.BadRecord{Reason: decode.BadSyntax, Got: err.Error()}
		errors.As(err, &bad)
		f.Fault.Got = bad.Got
		return f.Stop(bad.Reason, f.Options.Schema.Position(bad.Column), bad.At, bad.Want)
	}
	from := 0
	for i, r := range out.rows {
		if reason := to.Add(1, decode.Element{Bytes: out.text[from:r.end], Type: &out.rows[i]}); reason != "" {
			return reason
		}
		from = r.end
	}
	return ""
}

// ReadElement implements decode.ArraySplitter.
func (f *format) ReadElement(e *decode.Element) (batch.Op, decode.Reason) {
	r := e.Type.(*row)
	f.Options.Op, f.types = cmp.Or(r.op, f.op), r.types
	f.ResetRescue()
	op, reason := f.Object(e.Bytes)
	if reason != "" { // positions in the JSON mean nothing in the record
		f.Fault.Got, f.Fault.At = cmp.Or(f.Fault.Got, f.Describe(e.Bytes, f.Fault.At)), 0
	}
	return op, reason
}

// Key implements decode.Format. In a change stream, a tombstone only repeats the delete before it.
func (f *format) Key(key []byte) decode.Reason {
	if f.Options.Envelope != nil {
		return decode.NoRow
	}
	if f.Options.HBase.HasLayout() { // the key would be read without the layout, and delete another row
		f.Fault.Got = "a tombstone"
		return f.Stop(decode.BadSyntax, -1, 0, "a cell or a delete, as HBase's Kafka proxy writes it")
	}
	return f.Decoder.Key(key)
}

// Fields implements decode.FieldLister.
func (f *format) Fields() []decode.Field {
	if f.types != nil {
		return f.types
	}
	return f.Decoder.Fields()
}

// Field returns an optional field.
func Field(name string, kind schema.Kind) decode.Field {
	return decode.Field{Name: name, Type: schema.Type{Kind: kind}, Optional: true}
}

// Nested returns a list or a map with the type of its one child, or a struct with its fields.
func Nested(name string, kind schema.Kind, children ...decode.Field) decode.Field {
	f := Field(name, schema.JSON)
	f.Inner = &composite{kind, children}
	return f
}

type composite struct {
	kind     schema.Kind
	children []decode.Field
}

// Children implements decode.Composite.
func (c *composite) Children() (schema.Kind, []decode.Field) { return c.kind, c.children }
