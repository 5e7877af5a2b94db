package infer

import (
	"fmt"
	"strings"
	"testing"

	"nyala/ingest"
)

// maxwellRow returns an event whose row has more members than its key.
func maxwellRow(members string) string {
	return `{"database":"d","table":"t","type":"insert","ts":1,"primary_key_columns":["id"],"data":{"id":1` + members + "}}"
}

// evolvedType returns the type of the column that a record adds to the table inferred for another.
func evolvedType(t *testing.T, first, later string) string {
	t.Helper()
	sections, _, err := Propose(t.Context(), sampleOf(first), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	v, err := settingsOf(sections)
	if err != nil {
		t.Fatal(err)
	}
	trial, err := ingest.Try(t.Context(), v, nil, sampleOf(later).Records, nil)
	if err != nil || trial.Needs == nil {
		t.Fatalf("%s adds no column: %v, %v", later, trial, err)
	}
	v.Schema = trial.Needs
	last := len(v.Schema.Columns) - 1
	trial, err = ingest.Try(t.Context(), v, nil, sampleOf(later).Records, nil)
	if err != nil || trial.Rows.Rows != 1 || trial.Rows.Columns[last].IsNull(0) {
		t.Fatalf("%s does not fit its own column: %v, %v", later, trial, err)
	}
	return v.Schema.Columns[last].Type.String()
}

func TestTimeWithAFewWrongClocksIsNamed(t *testing.T) {
	const warning = "looks like a time in s, but 2 of its 50 values are not in this century, such as 0"
	for field, isNamed := range map[string]bool{"ts": true, "bytes": false} {
		records := []string{fmt.Sprintf(`{%q:0}`, field), fmt.Sprintf(`{%q:4294967295}`, field)}
		for i := range 48 {
			records = append(records, fmt.Sprintf(`{%q:%d}`, field, 1795169400+i))
		}

		_, warnings, err := Propose(t.Context(), sampleOf(records...), nil, nil)
		if got := fmt.Sprint(warnings); err != nil || strings.Contains(got, field+`" `+warning) != isNamed {
			t.Errorf("%s: got %s, %v", field, got, err)
		}
	}
}

func TestInferenceEvolutionAndCreatedTablesAgree(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const uuid = `"6f1c2d3e-0000-4000-8000-0123456789ab"`
	for _, source := range []struct {
		settings, record string
		types            map[string]string
	}{
		{"add: {p: partition, o: offset}", `{"price":0.5%s}`, map[string]string{
			`5`: "float64", `12.50`: "float64", `true`: "bool", `"01234"`: "string", `9007199254740993`: "int64",
			`18446744073709551615`: "decimal(20,0)", `123456789012.345678`: "decimal(38,9)", `1790000000000`: "timestamp",
			`"2026-01-02T03:04:05Z"`: "timestamp", `"2026-01-02 03:04:05"`: "string", `"2026-01-02"`: "date", uuid: "uuid",
		}},
		{"envelope: maxwell, time_zone: UTC", maxwellRow(`,"price":0.5%s`), map[string]string{
			`5`: "int64", `1790000000000`: "int64", `12.50`: "decimal(38,2)", `1.0`: "float64", `0.25`: "float64", `1.5E10`: "float64",
			`999999999999.999998`: "decimal(38,6)", `"2026-01-02 03:04:05"`: "timestamp", `"2026-01-02:03:04:05.120000000"`: "timestamp",
		}},
		{"envelope: mongodb", `{"_id":{},"operationType":"insert","ns":{"db":"d","coll":"c"},"documentKey":{"_id":"a"},` +
			`"fullDocument":{"_id":"a"%s}}`, map[string]string{
			`{"$numberInt":"5"}`: "int64", `{"$numberDouble":"5.0"}`: "float64", `{"$numberDecimal":"1.5"}`: "decimal(38,9)",
			`{"$date":{"$numberLong":"5"}}`: "timestamp", `{"$oid":"65a1b2c3d4e5f60718293a4b"}`: "string",
			`{"$binary":{"base64":"AQ==","subType":"00"}}`: "binary", `{"$uuid":` + uuid + "}": "uuid",
		}},
	} {
		for value, want := range source.types {
			record := fmt.Sprintf(source.record, `,"made_at":`+value)
			wantWords(t, sampleOf(record), nil, "made_at, type: "+printedType(want))
			wantTable(t, sampleOf(record), nil, source.settings+", rescue: rest", "made_at, type: "+printedType(want))
			if got := evolvedType(t, fmt.Sprintf(source.record, ""), record); got != want {
				t.Errorf("%s: evolve adds %s, want %s", record, got, want)
			}
		}
	}
}

func TestConstantScaleOfAChangeStreamMeansDecimal(t *testing.T) {
	sample := sampleOf(maxwellRow(`,"price":19.99,"ratio":0.25,"at":"2026-01-02 03:04:05"`), maxwellRow(`,"price":5.25,"ratio":0.125`))
	wantWords(t, sample, nil, `price, type: "decimal(38,2)"`, "ratio, type: float64")
	wantTable(t, sample, nil, "envelope: maxwell", "price, type: float64", "at, type: string") // it has no rescue and no zone
}

func TestNoGuessTruncatesNanosecondsSilently(t *testing.T) {
	for value, want := range map[string]string{`"2026-01-02T03:04:05.123456789Z"`: "string", `1790000001000000005`: "int64",
		`{"seconds":1790000001,"nanos":5}`: "json", `1790000001000.123456`: "decimal(38,9)"} {
		record := `{"n":1,"at":` + value + "}"
		wantWords(t, sampleOf(record), nil, "at, type: timestamp", `warning: field "at" has nanoseconds`)
		if got := evolvedType(t, `{"n":1}`, record); got != want {
			t.Errorf("%s: evolve adds %s, want %s", value, got, want)
		}
	}
}

func TestWholeNumbersMayBeMeasurements(t *testing.T) {
	for field, want := range map[string]string{
		`"power":0`: "float64", `"load1":-3`: "float64", `"response_time":12`: "float64", `"discount":0`: "float64",
		`"user_id":0`: "int64", `"deviceId":0`: "int64", `"retry_count":0`: "int64", `"version":1`: "int64", `"seen":1790000001`: "int64",
		`"trace":1234567890123456`: "int64",
	} {
		record := `{"a":"b",` + field + "}"
		wantWords(t, sampleOf(record), nil, strings.Split(field, `"`)[1]+", type: "+want)
		if got := evolvedType(t, `{"a":"b"}`, record); got != want {
			t.Errorf("%s: evolve adds %s, want %s", field, got, want)
		}
	}
	wantWords(t, sampleOf(`{"phases":[0,0],"user_ids":[1]}`), nil, "phases, type: list<float64>", "user_ids, type: list<int64>")
	wantTable(t, sampleOf(`{"power":0}`), nil, "add: {p: partition, o: offset}", "power, type: int64") // a float would round without rescue
}
