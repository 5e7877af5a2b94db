package openapi

import (
	"encoding/json"
	"testing"
	"time"
)

type Tree struct {
	Next *Tree `json:"next,omitempty"`
}

// A field is required unless encoding/json can omit it, and nullable if that can write null for it.
func TestSchemaFollowsEncoding(t *testing.T) {
	const ref, null = `{"$ref":"#/components/schemas/OpenapiTree"}`, `{"type":"null"}`
	for _, c := range []struct {
		value          any
		want, required string
	}{
		{struct{ A []bool }{}, `{"A":{"anyOf":[{"items":{"type":"boolean"},"type":"array"},` + null + `]}}`, `["A"]`},
		{struct {
			A []*Tree `json:"a,omitempty"`
		}{}, `{"a":{"items":{"anyOf":[` + ref + `,` + null + `]},"type":"array"}}`, `[]`},
		{struct {
			A time.Time `json:"a,omitzero"`
			B []byte    `json:"b,omitempty"`
			C int       `json:"-"`
		}{}, `{"a":{"format":"date-time","type":"string"},"b":{"contentEncoding":"base64","type":"string"}}`, `[]`},
		{struct {
			Tree
			A json.RawMessage
			B uint64
		}{}, `{"A":{},"B":{"format":"int64","minimum":0,"type":"integer"},"next":` + ref + `}`, `["A","B"]`},
	} {
		got, err := json.Marshal(schemas{}.ofValue(c.value, false))
		if want := `{"properties":` + c.want + `,"required":` + c.required + `,"type":"object"}`; err != nil || string(got) != want {
			t.Errorf("%T: got %s and %v, want %s", c.value, got, err, want)
		}
	}
}
