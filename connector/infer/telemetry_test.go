package infer

import (
	"strings"
	"testing"
)

func TestOpenTelemetryGetsAFixedTable(t *testing.T) {
	const at = "\x00\x00\x00\x00\x00\x00\xd7\x18"
	const key = "primary_key: [event_time, kafka_partition, kafka_offset, kafka_index]"
	for _, c := range []struct{ json, wire, format, time, column string }{
		{`{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"intValue":"7"}}]}]}]}`,
			"\x0a\x0d\x12\x0b\x12\x09\x09" + at, "logs", "time_or_observed", "body, type: string"},
		{`{"resourceSpans":[{"scopeSpans":[{"spans":[{"name":"2026-01-01T00:00:00Z"}]}]}]}`,
			"\x0a\x0d\x12\x0b\x12\x09\x39" + at, "traces", "start_time", "events, type: list<struct>"},
		{`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{}]}}]}]}]}`,
			"\x0a\x0b\x12\x09\x12\x07\x0a\x01m\x2a\x02\x0a\x00", "metrics", "time", "bucket_counts, type: list<int64>"},
	} {
		for _, value := range []string{c.json, c.wire} {
			wantWords(t, sampleOf(value), nil, "accepts 1 of", "format: otlp-"+c.format, "event_time: time."+c.time, key,
				c.column, "name, type: string", `resource_attributes, type: "map<string,string>"`, "!warning", "!will get")
		}
	}
	wantWords(t, sampleOf("\x0a\x09\x12\x07\x12\x05\x2a\x03\x0a\x01\xe9"), nil, "accepts 1 of", "format: otlp-logs")
	wantWords(t, sampleOf(`{"resourceLogs":[{"id":1}]}`), nil, "format: json")
}

func TestRecordKeysDoNotReplaceTelemetry(t *testing.T) {
	got, _, err := Propose(t.Context(), compacted("a => cpu,host=a used=1\nmem,host=a used=2"), nil, nil)
	if !strings.Contains(got, "kafka_offset, kafka_index]") {
		t.Errorf("want a key that ends with the index, got %v\n%s", err, got)
	}
}

func TestLineProtocol(t *testing.T) {
	wantWords(t, sampleOf("cpu,host=a used=1,n=4i,time=2i 1790000000\nmem,host=a used=7i,up=t,s=\"7\",u=1u 1790000000"), nil,
		"accepts 1 of", "format: influx", "timestamp_unit: s", "used, type: float64", `"n", type: int64`, "up, type: bool", "s, type: string",
		`u, type: "decimal(20,0)"`, "field_time, type: int64", `tags, type: "map<string,string>"`, "time.time", "kafka_index]", "!warning")
	wantWords(t, sampleOf("cpu used=1 1790000000000000000"), nil, "timestamp_unit: ns", "!warning")
	wantWords(t, sampleOf("cpu,host=a used=1"), nil, "format: influx", "!timestamp_unit", "!warning")
	wantWords(t, sampleOf("INFO status=200", "WARN took=5 404"), nil, "format: raw")
}

func TestDelimitedText(t *testing.T) {
	for _, separator := range []string{",", ";", "|", "\t"} {
		line := func(values ...string) string { return strings.Join(values, separator) }
		wantWords(t, sampleOf(line("1", "Ann Lee", "", "007", "2.5", "2026-09-21T14:13:20Z"), line("2", "Bo", "", "8", "", "")+"\r\n"), nil,
			"accepts 2 of", "format: csv", "column_1, type: float64", "column_2, type: string", "column_3, type: string",
			"column_4, type: string", "column_5, type: float64", "column_6, type: timestamp", "rescue:", "!warning")
	}
	wantWords(t, sampleOf("\"a\tb\t5\" disk", "c\t\"\td"), nil, "accepts 2 of", "quotes: false")
	wantWords(t, sampleOf(`1,"a, b",x`, `2,"c, ""d""",y`), nil, "accepts 2 of", "quotes: true", "column_3]")
	for _, logs := range [][]string{
		{"started, ready, listening", "stopped, flushed, closed"},
		{"2026-09-21 10:00:00,123 INFO ids=1,2", "2026-09-21 10:00:01,456 WARN ids=3,4"},
		{"Sep 21 10:00:00 host app: ids 1,2,3", "Sep 21 10:00:01 host app: ids 4,5,6"},
		{"a,b,c", "a,b,c,d", "a"},
		{"[1,2,3]", "[4,5,6]"},
		{"a,b,c\nd,e,f"},
	} {
		wantWords(t, sampleOf(logs...), nil, "format: raw")
	}
}

func TestSnowplow(t *testing.T) {
	const at = "2026-09-21 14:13:20.000\t"
	event := "shop\tweb\t" + at + at + at + "page_view\t6f1c2d3e-0000-4000-8000-0123456789ab" + strings.Repeat("\t", 124)
	wantWords(t, sampleOf(event), nil, "accepts 1 of", "true_tstamp, type: timestamp", "contexts, type: json", "br_cookies, type: bool",
		"time.collector_tstamp", "!warning")
	wantWords(t, sampleOf("x"+strings.Repeat("\t", 130)), nil, "column_131, type: string", "!app_id")
}
