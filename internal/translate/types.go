package translate

// The types that translators declare.

import (
	"nyala/ingest/decode"
	"nyala/store/schema"
)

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
