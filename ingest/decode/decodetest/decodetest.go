// Package decodetest provides helpers for the formats' tests: tables from a line of text, rows as
// text, an in-memory registry, and a check of allocations.
package decodetest

import (
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Table builds a schema from text such as "id int64 key; name string null". The fields of a
// struct follow its type: "items list<struct>{sku:string|qty:int32}".
func Table(text string) *schema.Schema {
	s := &schema.Schema{Version: 1, Buckets: 1}
	for i, column := range strings.Split(text, ";") {
		words := strings.Fields(column)
		c, _ := parseType(words[1])
		c.Name, c.Nullable = words[0], slices.Contains(words[2:], "null")
		s.Columns = append(s.Columns, c)
		if slices.Contains(words[2:], "key") {
			s.Key = append(s.Key, i)
		}
	}
	s.Columns, _ = schema.Numbered(s.Columns, 0)
	return s
}

// parseType parses the type that text starts with.
func parseType(text string) (c schema.Column, rest string) {
	end := strings.IndexAny(text+"|", "{|}")
	c, err := schema.ParseColumnType(text[:end])
	assert.That(err == nil, "decodetest: %v", err)
	rest = text[end:]
	if !strings.HasPrefix(rest, "{") {
		return c, rest
	}
	for in := c.Innermost(); rest[0] != '}'; {
		name, after, _ := strings.Cut(rest[1:], ":")
		var f schema.Column
		f, rest = parseType(after)
		f.Name, f.Nullable = name, true
		in.Fields = append(in.Fields, f)
	}
	return c, rest[1:]
}

// Outcome decodes a record and formats the result as Text does.
func Outcome(f decode.Format, r decode.Record) string {
	s := f.AsRow().Options.Schema
	rows := batch.NewBuilder(s.Columns, 1)
	op, err := decode.Decode(f, &r, rows)
	return Text(s, rows, op, err)
}

// Text formats the outcome of the only record in rows: "id=1 name=x" without the nulls, "delete
// id=1", "no row", or "!" and the message of a bad record.
func Text(s *schema.Schema, rows *batch.Builder, op batch.Op, err error) string {
	var words []string
	if op == batch.Delete {
		words = []string{"delete"}
	}
	for i, c := range rows.View().Columns {
		assert.That((err == nil && c.Rows == 1) || (err != nil && c.Rows == 0),
			"decodetest: column %d has %d rows after %v", i, c.Rows, err)
		if err == nil && !c.IsNull(0) {
			words = append(words, s.Columns[i].Name+"="+string(s.Columns[i].AppendText(nil, c.Value(0))))
		}
	}
	switch {
	case errors.Is(err, decode.ErrNoRow):
		return "no row"
	case err != nil:
		return "!" + strings.TrimPrefix(err.Error(), "decode: ")
	}
	return strings.Join(words, " ")
}

// Matches compares outcomes. For a bad record, want is "!", the reason, and any part of the
// message.
func Matches(got, want string) bool {
	reason, part, _ := strings.Cut(want, " ")
	return got == want || (strings.HasPrefix(want, "!") && strings.HasPrefix(got, reason+":") && strings.Contains(got, part))
}

// Schemas is a registry.
type Schemas map[decode.SchemaID]*decode.WriterSchema

// Schema implements decode.Schemas.
func (all Schemas) Schema(id decode.SchemaID) (*decode.WriterSchema, error) {
	if s := all[decode.SchemaID{Number: id.Number, GUID: id.GUID}]; s != nil { // under any subject
		return s, nil
	}
	return nil, decode.ErrUnknownSchema
}

// Bounded fails if run allocates more than ten times recordBytes plus freeBytes. It tries three
// times, because other goroutines allocate too.
func Bounded(t testing.TB, recordBytes, freeBytes int, run func()) {
	t.Helper()
	var before, after runtime.MemStats
	for range 3 {
		runtime.ReadMemStats(&before)
		run()
		runtime.ReadMemStats(&after)
		if after.TotalAlloc-before.TotalAlloc <= uint64(10*recordBytes+freeBytes) {
			return
		}
	}
	t.Fatalf("a record of %d bytes has allocated %d", recordBytes, after.TotalAlloc-before.TotalAlloc)
}
