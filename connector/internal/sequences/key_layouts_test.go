package sequences_test

// The layouts of HBase's row keys.

import (
	"encoding/binary"
	"fmt"
	"math"

	"nyala/internal/ingest/translate/hbase"
)

// keyLayout is how a row key has the id, and the day if there are parts.
type keyLayout struct {
	parts   []any
	phoenix bool
	encode  func(id int) string
}

const todayMillis = 946_684_800_000

func bigEndian(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

var (
	plainKeys = keyLayout{encode: func(id int) string { return bigEndian(uint64(id)) }}
	textKeys  = keyLayout{
		parts: []any{object{"salt": "computed", "until": "-"}, object{"column": "day", "pattern": "yyyyMMdd"}, object{"literal": "#"},
			object{"column": "id", "encoding": "text", "length": 6, "reversed": true, "max": 999_999}},
		encode: func(id int) string { return fmt.Sprintf("%d-20000101#%06d", id%3, 999_999-id) },
	}
	phoenixKeys = keyLayout{
		phoenix: true,
		parts: []any{object{"salt": "phoenix", "buckets": 3}, object{"column": "id"},
			object{"column": "day", "unit": "ms", "descending": true}},
		encode: func(id int) string {
			key := bigEndian(uint64(id)^1<<63) + bigEndian(math.MaxInt64-todayMillis)
			return string([]byte{hbase.PhoenixSalt([]byte(key), 3)}) + key
		},
	}
)

// chooseKeyLayout uses the draw of nulls, which HBase's cells cannot be, and of a Bloom filter.
func (d *definition) chooseKeyLayout() {
	switch {
	case d.on[optBloom]:
		d.useQualifiers()
	case d.nulls == "keep":
		d.keyLayout = &plainKeys
	case d.buckets == 1:
		d.keyLayout, d.ranges = &textKeys, "day"
	default:
		d.keyLayout, d.ranges = &phoenixKeys, "day"
	}
}

func (d *definition) hbaseSection() object {
	h := object{"table": "t"}
	if d.at("n") != nil {
		h["text"] = []any{"d:n"}
	}
	if d.keyLayout.parts != nil {
		h["row_key"] = d.keyLayout.parts
	}
	if d.keyLayout.phoenix {
		h["encoding"] = "phoenix"
		if d.at("consent") != nil {
			h["unsigned"] = []any{"d:consent"} // a boolean has no sign
		}
	}
	return h
}
