package raw

import (
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func TestRecords(t *testing.T) {
	for _, c := range []struct {
		columns string
		value   []byte
		want    string
	}{
		{"line string", []byte(" a b\n"), "k=AAE= line= a b\n"},
		{"line string", []byte{}, "k=AAE= line="},
		{"line string", []byte{0xff}, "!bad_utf8 binary takes any"},
		{"line string null", nil, "delete k=AAE="},
		{"body binary", []byte{0xff}, "k=AAE= body=/w=="},
		{"body json", []byte(" [1] "), "k=AAE= body=[1]"},
		{"body json", []byte("[1"), "!bad_syntax column body"},
		{"note string null; value float64", []byte("21.5\r\n"), "k=AAE= value=21.5"},
	} {
		d, err := New(decode.Options{Schema: decodetest.Table("k binary key; " + c.columns), Add: map[string]string{"k": "key"},
			Changes: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := decodetest.Outcome(d, decode.Record{Key: []byte{0, 1}, Value: c.value}); !decodetest.Matches(got, c.want) {
			t.Errorf("%q into %s: got %s, want %s", c.value, c.columns, got, c.want)
		}
	}
	if _, err := New(decode.Options{Schema: decodetest.Table("a string key; b string")}); err == nil {
		t.Error("one of two columns was guessed")
	}
}
