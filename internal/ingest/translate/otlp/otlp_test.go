package otlp

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	logs "go.opentelemetry.io/proto/slim/otlp/logs/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	trace "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/evolve"
	"nyala/internal/ingest/translate"
	"nyala/store/batch"
	"nyala/store/schema"
)

var roots = map[string]proto.Message{Logs: &logs.LogsData{}, Traces: &trace.TracesData{}, Metrics: &metrics.MetricsData{}}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// decoderOf reads into a table, or else into all columns of the format. It then rejects other fields.
// A column x has the rescued values.
func decoderOf(format, table string) *decode.Batches {
	s := decodetest.Table(strings.TrimSuffix("i int32 key;"+table, ";"))
	if table == "" {
		for _, f := range signals()[format].columns {
			c := evolve.Typed(f, 100)
			c.Name, c.Nullable, c.ID = f.Name, true, 0
			s.Columns = append(s.Columns, c)
		}
		s.Columns[0].ID = 0
		s.Columns, _ = schema.Numbered(s.Columns, 0)
	}
	rescue := ""
	if s.Position("x") >= 0 {
		rescue = "x"
	}
	return must(decode.NewBatches(decode.Options{Schema: s, Rescue: rescue, Format: format, Rows: decode.WholeValue,
		RefuseUnknownFields: table == "", Add: map[string]string{"i": "index"}}, New))
}

// outcome returns the rows of a value, separated by semicolons, or its error.
func outcome(f *decode.Batches, value []byte) string {
	defer f.Release()
	var rows []string
	for i := 0; i == 0 || i < f.Len(); i++ {
		rows = append(rows, strings.TrimPrefix(decodetest.Outcome(f, decode.Record{Value: value, Element: i}), fmt.Sprintf("i=%d ", i)))
	}
	return strings.Join(rows, "; ")
}

// generator fills messages at random. Each value differs, so that it can be found in the rows.
type generator struct {
	*rand.Rand
	texts  []string // how the values must appear
	filled map[protoreflect.FullName]bool
}

var needed = regexp.MustCompile(`^(resource_.*|scope_.*|log_records|spans|metrics|data_points|key|name|start_time_unix_nano)$`)

func (g *generator) fill(m protoreflect.Message, depth int) {
	for fields, i := m.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		f := fields.Get(i)
		if one := f.ContainingOneof(); one != nil && !one.IsSynthetic() {
			f = one.Fields().Get(g.IntN(one.Fields().Len()))
			if m.WhichOneof(one) != nil {
				continue
			}
		} else if !needed.MatchString(string(f.Name())) && (g.IntN(3) == 0 || depth > 10) {
			continue
		}
		g.filled[f.FullName()] = true
		if strings.HasSuffix(string(f.Name()), "_strindex") {
			continue
		} else if !f.IsList() {
			m.Set(f, g.value(f, m.NewField(f), depth))
			continue
		}
		for list := m.Mutable(f).List(); list.Len() == 0 || g.IntN(5) == 0; {
			list.Append(g.value(f, list.NewElement(), depth))
		}
	}
}

func (g *generator) value(f protoreflect.FieldDescriptor, v protoreflect.Value, depth int) protoreflect.Value {
	n := 1_000_000 + len(g.texts)
	text := fmt.Sprint(n)
	switch v.Interface().(type) {
	case protoreflect.Message:
		g.fill(v.Message(), depth+1)
		return v
	case bool:
		return protoreflect.ValueOf(true)
	case protoreflect.EnumNumber:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(g.IntN(4)))
	case string:
		v = protoreflect.ValueOf(text + "\"é\n")
	case []byte:
		v, text = protoreflect.ValueOf([]byte(text+"\xff")), hex.EncodeToString([]byte(text+"\xff"))
		if f.Name() == "bytes_value" {
			text = base64.StdEncoding.EncodeToString(v.Bytes())
		}
	case float64:
		v, text = protoreflect.ValueOf(float64(len(g.texts))+.5), fmt.Sprint(len(g.texts), ".5")
	case int32:
		v, text = protoreflect.ValueOf(int32(-n)), "-"+text
	case int64:
		v, text = protoreflect.ValueOf(int64(-n)), "-"+text
	case uint32:
		v = protoreflect.ValueOf(uint32(n))
	case uint64:
		v = protoreflect.ValueOf(uint64(n))
		if strings.HasSuffix(string(f.Name()), "_nano") {
			v, text = protoreflect.ValueOf(uint64(n)*1e9+999), time.Unix(int64(n), 0).UTC().Format(time.RFC3339)
		}
	}
	g.texts = append(g.texts, text)
	return v
}

var jsonID = regexp.MustCompile(`(Id|_id)":\s*"([^"]*)"`)

// encodings returns a random record in Protobuf and in JSON.
func (g *generator) encodings(format string) (wire, json []byte) {
	m := roots[format].ProtoReflect().New()
	g.texts = nil
	g.fill(m, 0)
	options := protojson.MarshalOptions{UseEnumNumbers: g.IntN(2) == 0, UseProtoNames: g.IntN(2) == 0, EmitUnpopulated: g.IntN(2) == 0,
		Multiline: g.IntN(2) == 0}
	json = regexp.MustCompile(`,\s*"key_?[sS]trindex":\s*0`).ReplaceAll(must(options.Marshal(m.Interface())), nil)
	return must(proto.Marshal(m.Interface())), jsonID.ReplaceAllFunc(json, func(member []byte) []byte {
		parts := jsonID.FindSubmatch(member)
		return fmt.Appendf(nil, `%s":"%X"`, parts[1], must(base64.StdEncoding.DecodeString(string(parts[2]))))
	})
}

func newGenerator() *generator {
	return &generator{Rand: rand.New(rand.NewPCG(1, 2)), filled: map[protoreflect.FullName]bool{}}
}

func TestBothEncodingsKeepEveryFieldAndNameTheirSignal(t *testing.T) {
	g, decoders := newGenerator(), map[string]*decode.Batches{}
	for format := range roots {
		decoders[format] = decoderOf(format, "")
	}
	for i := range 90 {
		format := []string{Logs, Traces, Metrics}[i%3]
		wire, json := g.encodings(format)
		rows := outcome(decoders[format], wire)
		if other := outcome(decoders[format], json); other != rows {
			t.Fatalf("%s\nhas the rows\n%s\nbut in Protobuf\n%s", json, other, rows)
		}
		for _, text := range g.texts {
			if !strings.Contains(rows, text) {
				t.Fatalf("%s\nhas the rows\n%s\nwithout %s", json, rows, text)
			}
		}
		for other, f := range decoders {
			for _, value := range [][]byte{wire, json} {
				if got := outcome(f, value); other != format && !decodetest.Matches(got, "!bad_syntax a record of "+format) {
					t.Fatalf("%s\nas %s: got %s", json, other, got)
				}
			}
		}
	}
	var check func(protoreflect.MessageDescriptor, int)
	check = func(m protoreflect.MessageDescriptor, depth int) {
		for i := range m.Fields().Len() {
			if f := m.Fields().Get(i); !g.filled[f.FullName()] {
				t.Errorf("no record has %s", f.FullName())
			} else if f.Message() != nil && depth < 7 {
				check(f.Message(), depth+1)
			}
		}
	}
	for _, root := range roots {
		check(root.ProtoReflect().Descriptor(), 0)
	}
}

// in nests a message in fields, the innermost last.
func in(body string, numbers ...protowire.Number) string {
	for i := len(numbers) - 1; i >= 0; i-- {
		body = string(protowire.AppendString(protowire.AppendTag(nil, numbers[i], protowire.BytesType), body))
	}
	return body
}

func log(members string) string {
	return `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"cart"}}]},` +
		`"scopeLogs":[{"logRecords":[{` + members + "}]}]}]}"
}

func span(members string) string {
	return `{"resourceSpans":[{"scopeSpans":[{"spans":[{` + members + "}]}]}]}"
}

func metric(members string) string {
	return `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m",` + members + "}]}]}]}"
}

func nested(levels int) string {
	return `"body":` + strings.Repeat(`{"kvlistValue":{"values":[{"key":"k","value":`, levels) + "{}" + strings.Repeat("}]}}", levels)
}

const mixed = `"attributes":[{"key":"a","value":{"arrayValue":{"values":[{"intValue":1},{"stringValue":""},{}]}}},` +
	`{"key":"b","value":{"doubleValue":"NaN"}},{"key":"c","value":{"boolValue":false}}]`

// cases have a format, the columns, a record, and its outcome.
var cases = [][4]string{
	{Logs, "service_name string; severity_number int32; time timestamp null; trace_id string null",
		log(`"severityNumber":"SEVERITY_NUMBER_WARN","traceId":"","timeUnixNano":"0"`), "service_name=cart severity_number=13"},
	{Logs, LogTime + " string", log(`"observedTimeUnixNano":2000000000},{"timeUnixNano":1000000000,"observedTimeUnixNano":5`),
		"time_or_observed=1970-01-01T00:00:02Z; time_or_observed=1970-01-01T00:00:01Z"},
	{Logs, "time string", log(`"timeUnixNano":1790000001000000999`), "time=2026-09-21T14:13:21.000000999Z"},
	{Logs, "attributes map<string,string>", log(mixed), `attributes={"a":"[1,\"\",null]","b":"NaN","c":"false"}`},
	{Logs, "attributes map<string,json>", log(mixed), `attributes={"a":[1,"",null],"b":"NaN","c":false}`},
	{Logs, "body string", log(nested(1)), `body={"k":null}`},
	{Logs, "body json", log(nested(1)), `body={"k":null}`},
	{Logs, "service_name string", log(nested(depthMax)), "service_name=cart"},
	{Logs, "body string", log(nested(depthMax + 1)), "!too_deep 64 levels"},
	{Logs, "body string", log(nested(200)), "!too_deep 64 levels"},
	{Logs, "unknown_fields json", log(`"mood": [1]`), `unknown_fields=[{"LogRecord":{"mood": [1]}}]`},
	{Logs, "unknown_fields json null", in(in("\x68\x01", 2)+in("", 2), 1, 2), `unknown_fields=[{"LogRecord":"aAE="}]; i=1`},
	{Logs, "body string", in(strings.Repeat("x", 115), 1, 2, 2, 5, 1), "body=" + strings.Repeat("x", 115)}, // it starts with "\n{"
	{Logs, "body string", "\n" + log(`"body":{"bytesValue":"_-8"}`), "body=/+8="},
	{Logs, "", in("\xff", 1, 2, 2, 5, 1), "!bad_utf8 AnyValue.string_value"},
	{Logs, "", in("\x10\x01\x18\x01", 1, 2, 2, 5), "!bad_syntax several types"},
	{Logs, "", in("x", 1, 2, 2, 5, 1)[:9], "!bad_syntax incomplete"},
	{Logs, "", log(`"traceId":"W47/95gDgQPSabYzgT/GDA=="`), "!bad_syntax not hexadecimal"},
	{Logs, "", log(`"flags":-1`), "!bad_syntax LogRecord.flags"},
	{Logs, "", log(`"flags":1,"flags":2`), "!bad_syntax twice"},
	{Logs, "", log(`"attributes":{}`), "!bad_syntax wrong type"},
	{Logs, "", log("") + log(""), "!bad_syntax one valid object"},
	{Logs, "", `{"resourceLogs":[{"scopeLogs":[{}]}]}`, "no row"},
	{Logs, "", "", "no row"},
	{Traces, "kind string; status_code string; duration_ns int64; span_id string",
		span(`"kind":2,"spanId":"AB01","startTimeUnixNano":"5","endTimeUnixNano":"12"`),
		"kind=SERVER status_code=UNSET duration_ns=7 span_id=ab01"},
	{Traces, "", in(in("0123456789abcdef", 1)+in("01234567", 2)+in("", 5), 1, 2, 2), "!bad_syntax without Span.start_time"},
	{Metrics, "", in("INFO", 1, 2, 2, 3), "!bad_syntax a record of otlp-logs"},
	{Metrics, "type string; value float64; value_int int64 null; aggregation_temporality string",
		metric(`"sum":{"dataPoints":[{"asInt":"9007199254740993"},{"asDouble":0}],"aggregationTemporality":1}`),
		"type=sum value=9.007199254740992e+15 value_int=9007199254740993 aggregation_temporality=DELTA; " +
			"type=sum value=0 aggregation_temporality=DELTA"},
	{Metrics, "", metric(`"sketch":{"dataPoints":[{}]}`), "!bad_syntax Metric with an unknown field"},
	{Metrics, "", in(in("m", 1)+in("\x01", 9, 1, 6), 1, 2, 2), "!bad_syntax incomplete number"},
}

func TestRecords(t *testing.T) {
	for _, c := range cases {
		if got := outcome(decoderOf(c[0], c[1]), []byte(c[2])); !decodetest.Matches(got, c[3]) {
			t.Errorf("%.300q: got %s, want %s", c[2], got, c[3])
		}
	}
}

// invalid has a format, a record with a good element and an invalid one, and what is kept of the second.
var invalid = [][3]string{
	{Logs, in(in("good", 2, 5, 1)+in("caf\xe9", 2, 5, 1), 1, 2), `"body":{"text":"caf` + "\ufffd" + `","base64":"Y2Fm6Q=="}`},
	{Logs, in(in("good", 2, 5, 1)+in(in("k", 1)+in("\xe9", 2, 1), 2, 6), 1, 2), `"attributes.k":{"text"`},
	{Logs, in(in("good", 2, 5, 1)+in(in("k\xe9", 1)+in("v", 2, 1), 2, 6), 1, 2), `attributes={"k\\xe9":"v"}`},
	{Logs, in(in("\x10\x01\x18\x01", 2, 5)+in("good", 2, 5, 1), 1, 2), `{"LogRecord":"KgQQARgB","error":"a value of several types"}`},
	{Logs, log(goodLog + `"body":{"stringValue":"caf` + "\xe9" + `"}`), `"base64":"Y2Fm6Q=="`},
	{Logs, log(goodLog + `"body":{"stringValue":"\ud83d"}`), invalidField},
	{Logs, log(goodLog + `"mood":"` + "\xe9" + `"`), invalidField},
	{Logs, log(goodLog + nested(depthMax+1)), "a deeper value"},
	{Traces, span(`"traceId":"zé"},{"name":"good"`), `"invalid_element":{"Span":{"traceId":"zé"}}`},
	{Metrics, metric(`"sketch":{}},{"name":"good","gauge":{"dataPoints":[{}]}`), "Metric with an unknown field"},
}

const goodLog = `"body":{"stringValue":"good"}},{`
const rescuing = "body string null; name string null; attributes map<string,string> null; x json null"

func TestInvalidElementDoesNotCostItsBatch(t *testing.T) {
	for _, c := range invalid {
		f := decoderOf(c[0], rescuing)
		if got := outcome(f, []byte(c[1])); !strings.Contains(got, "=good") || !strings.Contains(got, c[2]) || strings.Contains(got, "!") {
			t.Errorf("%.300q: got %.600s, want the good row and %s", c[1], got, c[2])
		}
		dropping := f.AsRow().Options
		dropping.Drop = []string{"attributes.card"}
		if got := outcome(must(decode.NewBatches(dropping, New)), []byte(c[1])); strings.Contains(got, invalidField) {
			t.Errorf("%.300q: a dropped field could be in %s", c[1], got)
		}
	}
	for value, want := range map[string]string{log(`"flags":-1`): "!bad_syntax LogRecord.flags", span(""): "!bad_syntax otlp-traces"} {
		if got := outcome(decoderOf(Logs, rescuing), []byte(value)); !decodetest.Matches(got, want) {
			t.Errorf("%s has no readable log record: got %s, want %s", value, got, want)
		}
	}
}

func TestExpansionIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	resource := in(in("k", 1)+in(strings.Repeat("x", 1<<18), 2, 1), 1, 1)
	for _, c := range [][3]string{
		{Logs, in(resource+in(strings.Repeat(in("", 2), 1<<20), 2), 1), "!too_large rows of more than"},
		{Traces, in(strings.Repeat(in("", 13), 1<<20), 1, 2, 2), "!too_large a row of more than"},
	} {
		decodetest.Bounded(t, len(c[1]), 7*translate.BytesMax, func() { // the sum of a growing buffer's sizes
			if got := outcome(decoderOf(c[0], ""), []byte(c[1])); !decodetest.Matches(got, c[2]) {
				t.Errorf("got %.300s, want %s", got, c[2])
			}
		})
	}
}

// The JSON decoder must accept every row. Only a number can be out of its column's range.
func FuzzRecords(f *testing.F) {
	g, decoders := newGenerator(), []*decode.Batches{decoderOf(Logs, ""), decoderOf(Traces, ""), decoderOf(Metrics, "")}
	for _, c := range invalid {
		f.Add([]byte(c[1]))
	}
	decoders = append(decoders, decoderOf(Logs, rescuing), decoderOf(Metrics, rescuing))
	for _, c := range cases {
		f.Add([]byte(c[2]))
	}
	for _, format := range []string{Logs, Traces, Metrics} {
		wire, json := g.encodings(format)
		f.Add(wire)
		f.Add(json)
	}
	expected := regexp.MustCompile(`^[^!]|^!(out_of_range|too_deep|bad_utf8)|want otlp-`)
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, d := range decoders {
			if got := outcome(d, append([]byte{}, value...)); !expected.MatchString(got) {
				t.Error(got)
			}
		}
	})
}

func BenchmarkLogs(b *testing.B) {
	attribute := func(i int) string { return in(fmt.Sprint("attribute.name", i), 1) + in("some usual value", 2, 1) }
	record := "\x09\x01\x02\x03\x04\x05\x06\x07\x18" + in("INFO", 3) + in(strings.Repeat("word ", 20), 5, 1)
	resource := ""
	for i := range 5 {
		record, resource = record+in(attribute(i), 6), resource+in(attribute(i), 1)+in(attribute(5+i), 1)
	}
	r, f := decode.Record{Value: []byte(in(in(resource, 1)+in(strings.Repeat(in(record, 2), 500), 2), 1))}, decoderOf(Logs, "")
	for b.Loop() {
		rows := batch.NewBuilder(f.AsRow().Options.Schema.Columns, 500)
		for r.Element = range 500 {
			must(decode.Decode(f, &r, rows))
		}
		f.Release()
	}
	b.ReportMetric(float64(500*b.N)/b.Elapsed().Seconds(), "rows/s")
}
