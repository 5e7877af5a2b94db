package influx

import (
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

const table = "i int32 key; measurement string; time timestamp null; tags map<string,string>; v json null; field_time json null; " +
	"field_field_time json null"

// outcome returns the rows of a value, separated by semicolons, or its error.
func outcome(t testing.TB, unit decode.Unit, value string) string {
	f, err := decode.NewBatches(decode.Options{Schema: decodetest.Table(table), Rows: decode.WholeValue, TimestampUnit: unit,
		Add: map[string]string{"i": "index"}}, New)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	for i := 0; i == 0 || i < f.Len(); i++ {
		row := decodetest.Outcome(f, decode.Record{Value: []byte(value), Timestamp: 1_790_000_000_123, Element: i})
		rows = append(rows, strings.TrimPrefix(row, fmt.Sprintf("i=%d measurement=", i)))
	}
	return strings.Join(rows, "; ")
}

const recorded = "m time=2026-09-21T14:13:20.123Z "

var cases = [][2]string{
	{"m,b=2,a=1 v=1.5 1790000001000000999\n", `m time=2026-09-21T14:13:21Z tags={"a":"1","b":"2"} v=1.5`},
	{"# note\r\nm v=-7i\r\n\nm v=T\nm v=18446744073709551615u", recorded + "tags={} v=-7; " + recorded + "tags={} v=true; " +
		recorded + "tags={} v=18446744073709551615"},
	{`m,a\ b=c\,"d v="x\"` + "\ny\"", recorded + `tags={"a b":"c,\"d"} v="x\"\ny"`},
	{"m,v=tag,time=t v=1,time=2,field_time=3", recorded + `tags={"time":"t","v":"tag"} v=1 field_time=2 field_field_time=3`},
	{"", "no row"},
	{"m v=1\nm v=secret", "!bad_syntax invalid line protocol in line 2, column 5"},
	{"m", "!bad_syntax line 1"},
	{"m v=\"\xff\"", "!bad_syntax line 1"},
	{"m v=1 99999999999999999999", "!bad_syntax invalid time"},
}

func TestLines(t *testing.T) {
	for _, c := range append(cases, [2]string{"m " + strings.Repeat("v=1,", fieldsMax) + "v=1", "!too_large fields"},
		[2]string{strings.Repeat("m v=1\n", decode.ElementsMax+1), "!too_large rows"}) {
		if got := outcome(t, decode.Nanoseconds, c[0]); !decodetest.Matches(got, c[1]) || strings.Contains(got, "secret") {
			t.Errorf("%.80q: got %s, want %s", c[0], got, c[1])
		}
	}
	if got := outcome(t, decode.Seconds, "m v=1 1790000001"); !strings.Contains(got, "2026-09-21T14:13:21Z") {
		t.Errorf("in seconds: got %s", got)
	}
}

// The JSON decoder must accept every row. Only a time can be out of its column's range.
func FuzzLines(f *testing.F) {
	for _, c := range cases {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, value string) {
		got := outcome(t, decode.Nanoseconds, value)
		if !strings.Contains(got, " tags=") && got != "no row" && !strings.Contains(got, "want measurement,") &&
			!strings.Contains(got, "column time") {
			t.Error(got)
		}
	})
}
