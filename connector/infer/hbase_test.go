package infer

import (
	"encoding/binary"
	"strings"
	"testing"
)

func hbasePut(table, row, qualifier, value string) string {
	text := func(b []byte, s string) []byte { return append(binary.AppendVarint(b, int64(len(s))), s...) }
	return string(text(text(text(text(append(binary.AppendVarint(text(nil, row), noon), 0), value), qualifier), "cf"), table))
}

func TestHBaseCellsBecomeColumns(t *testing.T) {
	const zero = "\x00\x00\x00\x00\x00\x00\x00\x00"
	var records []string
	for qualifier, values := range map[string][]string{
		"url": {"/a", ""}, "hits": {zero, zero[1:] + "\x07", "looks ok"}, "price": {zero, zero, "\x40\x29" + zero[2:]},
		"flag": {"\xff"}, "blob": {"\x00\x01", "text"}, "a.b": {"12"},
	} {
		for _, value := range values {
			records = append(records, hbasePut("ns:visits", "r1", qualifier, value))
		}
	}
	for other, wants := range map[string][]string{
		hbasePut("ns:visits", "r2", "url", "/b"): {
			"It accepts 13 of the last 13", "{name: row_key, type: string}", "format: hbase", "ns:visits", "cell_versions: cell_versions",
			"cf_url, type: string", "cf_hits, type: int64", "cf_price, type: float64", "cf_flag, type: bool", "cf_blob, type: binary",
			"cf_a_b, type: string"},
		hbasePut("ns:visits", "\x01salted", "url", "/b"): {"{name: row_key, type: binary}"},
		hbasePut("users", "r1", "name", "Ann"):           {"has the HBase tables ns:visits, users, and all but ns:visits"},
	} {
		got, _, err := Propose(t.Context(), sampleOf(append(records, other)...), nil)
		for _, want := range wants {
			if err != nil || !strings.Contains(got, want) || strings.Contains(got, "cf_name") {
				t.Errorf("got %v and\n%s\nwant %s", err, got, want)
			}
		}
	}
}
