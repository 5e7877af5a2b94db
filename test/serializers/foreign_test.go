//go:build external

package serializers

import (
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func TestPythonsSerializers(t *testing.T) {
	cases, err := Python(t.Context(), "mock://")
	if err != nil || len(cases) != 6 {
		t.Fatalf("got %d cases, want three formats with ids in front and in headers: %v", len(cases), err)
	}
	for _, c := range cases {
		schemas := decodetest.Schemas{}
		for _, s := range c.Schemas {
			schemas[s.ID] = s.Schema
		}
		f := decoder(c.Format, decode.Options{Schema: Table(), Schemas: schemas, Changes: true, RefuseUnknownFields: true})
		for i, want := range c.Rows {
			r := c.Records[i]
			checkRow(t, c.Topic, f, r, want)
			r.Value = nil
			if got := decodetest.Outcome(f, r); !strings.HasPrefix(got, fmt.Sprintf("delete id=%d ", want[0].Int)) {
				t.Errorf("%s: the tombstone of event %d: got %s", c.Topic, i, got)
			}
		}
	}
}

func TestJavasLibraries(t *testing.T) {
	cases, err := Java(t.Context())
	if err != nil || len(cases) != 3 {
		t.Fatalf("got %d cases, want 3: %v", len(cases), err)
	}
	for _, c := range cases {
		f := decoder(c.Format, decode.Options{Schema: Table(), Schemas: registry, RefuseUnknownFields: true})
		for i, want := range c.Rows {
			checkRow(t, c.Topic, f, framed(c.Format, c.Records[i].Value), want)
		}
	}
}
