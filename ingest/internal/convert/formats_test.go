package convert

import (
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

func TestEveryDeclaredFormatHasADecoder(t *testing.T) {
	table := &schema.Schema{Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}}, Key: []int{0}}
	for _, name := range append(recordformat.Names[string](), "newer") {
		_, err := newRowFormat(decode.Options{Format: name, Schema: table, Op: batch.Upsert})
		if missing := err != nil && strings.Contains(err.Error(), "needs a newer release"); missing != (name == "newer") {
			t.Errorf("format %s: %v", name, err)
		}
	}
}
