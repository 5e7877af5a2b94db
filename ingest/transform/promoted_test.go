package transform

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// promotedTable has the last column filled from a path.
func promotedTable(columns, from string) *schema.Schema {
	s := decodetest.Table("id int64 key; " + columns)
	s.Columns[len(s.Columns)-1].From = from
	return s
}

func TestPromotedColumnEqualsItsSource(t *testing.T) {
	for _, c := range []struct {
		columns, from, where string
		options              decode.Options
		records              map[string]string
	}{
		{columns: "p json null; n decimal(10,2) null", from: "p.a.n", records: map[string]string{
			`{"id":1,"p":{"a":{"n":1,"n":"5.25"}},"n":7}`: `id=1 p={"a":{"n":1,"n":"5.25"}} n=5.25`,
			`{"id":1,"p":{"a":{"n":null}}}`:               `id=1 p={"a":{"n":null}}`,
			`{"id":1,"p":{"a":[1]}}`:                      `id=1 p={"a":[1]}`,
			`{"id":1,"p":{"a":{"n":"secret"}}}`:           "!bad_type a string of 6 bytes in p.a.n",
			`{"id":1,"p":{"a":{"n":1e9}}}`:                "!out_of_range a number in p.a.n",
		}},
		{columns: "p map<string,json> null; s string null", from: `p.a\.b`, options: decode.Options{Op: batch.Merge},
			records: map[string]string{
				`{"id":1,"p":{"a.b":"\u00e9"}}`: `id=1 p={"a.b":"\u00e9"} s=é`,
				`{"id":1,"p":{"a.b":""}}`:       `id=1 p={"a.b":""} s=`,
				`{"id":1,"p":null}`:             `id=1`,
				`{"id":1}`:                      `id=1 (kept)`,
				`{"id":1,"p":{"a.b":{}}}`:       "!bad_type an object in p.a",
			}},
		{columns: "p struct{at:int64|tags:list<string>} null; at timestamp null", from: "p.at",
			options: decode.Options{TimestampUnit: decode.Seconds}, records: map[string]string{
				`{"id":1,"p":{"at":1800000000000}}`: `id=1 p={"at":1800000000000,"tags":null} at=2027-01-15T08:00:00Z`,
				`{"id":1,"p":{"at":1800000000}}`:    "!out_of_range whatever the connector's settings",
			}},
		{columns: "p json null; tags list<string> null", from: "p.tags", records: map[string]string{
			`{"id":1,"p":{"tags":["a",1]}}`: `id=1 p={"tags":["a",1]} tags=["a","1"]`,
		}},
		{columns: "p json null; n int32; plan string null", from: "p.plan", where: "plan = 'pro'", records: map[string]string{
			`{"id":1,"n":1,"p":{"plan":"pro"}}`:    `id=1 p={"plan":"pro"} n=1 plan=pro`,
			`{"id":1,"n":1,"p":{"plan":"free"}}`:   "no row",
			`{"id":1,"n":"x","p":{"plan":"free"}}`: "no row",
			`{"id":1,"n":"x","p":{"plan":"pro"}}`:  "!bad_type column n",
		}},
		{columns: "p json null; plan string null", from: "p.plan", options: decode.Options{Format: "debezium-json", Changes: true},
			records: map[string]string{
				`{"op":"c","source":{},"after":{"id":1,"p":"{\"plan\":\"pro\"}"}}`:           `id=1 p={"plan":"pro"} plan=pro`,
				`{"op":"u","source":{},"after":{"id":1,"p":"__debezium_unavailable_value"}}`: `id=1 (kept)`,
				`{"op":"d","source":{},"before":{"id":1}}`:                                   `delete id=1`,
			}},
	} {
		c.options.Schema = promotedTable(c.columns, c.from)
		d, err := New(Options{Where: c.where}, c.options, newFormat)
		if err != nil {
			t.Fatal(err)
		}
		for record, want := range c.records {
			if got := outcome(d, record); !decodetest.Matches(got, want) || strings.Contains(got, "secret") {
				t.Errorf("%s from %s: got %s, want %s", record, c.from, got, want)
			}
		}
	}
}

func TestRowsOfABatchPromoteTheirSharedSource(t *testing.T) {
	o := decode.Options{Schema: promotedTable("p json null; plan string null", "p.plan"), Rows: "all",
		Fields: map[string]string{"p": "$.p"}}
	newBatches := func(o decode.Options) (decode.Format, error) { return decode.NewBatches(o, newFormat) }
	d, err := New(Options{Where: "plan = 'pro'"}, o, newBatches)
	if err != nil {
		t.Fatal(err)
	}
	record := `{"p":{"plan":"pro","long":"` + strings.Repeat("x", commonBytesMin) + `"},"all":[{"id":1},{"id":2},{"id":3}]}`
	rows := batch.NewBuilder(o.Schema.Columns, 3)
	for _, err := range d.Elements(&decode.Record{Value: []byte(record)}, rows) {
		if plan, _ := last(&rows.Columns[2]); err != nil || string(plan.Bytes) != "pro" {
			t.Errorf("row %d: got %q, %v", rows.Rows(), plan.Bytes, err)
		}
	}
}

func TestPromotedColumnCannotRevealAHiddenField(t *testing.T) {
	hashing := Options{Hash: []string{"email"}, Secret: secret}
	fields := map[string]string{"email": "p.user.email"}
	for _, c := range []struct {
		from       string
		transforms Options
		options    decode.Options
		want       string
	}{
		{"p.user.email", hashing, decode.Options{Fields: fields}, "hash_columns"},
		{"p.user.EMAIL", hashing, decode.Options{Fields: fields}, "hash_columns"},
		{"p.user", hashing, decode.Options{Fields: fields}, "hash_columns"},
		{"p.user.name", hashing, decode.Options{Fields: fields}, ""},
		{"p.user.name", Options{Hash: []string{"copy"}, Secret: secret}, decode.Options{}, "hash_columns"},
		{"p.card.number", Options{}, decode.Options{Drop: []string{"p.card"}}, "drop_fields"},
		{"p.card", Options{}, decode.Options{Drop: []string{"p.card.number"}}, "drop_fields"},
		{"p.plan", Options{}, decode.Options{Drop: []string{"p.card"}}, ""},
		{"p.plan", Options{}, decode.Options{Rescue: "p"}, "rescue"},
	} {
		c.options.Schema = promotedTable("email string null; p json null; copy string null", c.from)
		_, err := New(c.transforms, c.options, newFormat)
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want+": column copy") {
			t.Errorf("%s: got %v, want an error of %q", c.from, err, c.want)
		}
	}
}

// Direct writes also hash like a connector that was removed, whose settings nothing has checked.
func TestDirectWriteHidesAPromotedHashedField(t *testing.T) {
	s := promotedTable("email string null; p json null; copy string null", "p.email")
	rows := batch.NewBuilder(s.Columns, 1)
	for i, v := range []schema.Value{{Int: 1}, schema.Null, {Bytes: []byte(`{"email":"ann"}`)}, {Bytes: []byte("ann")}} {
		rows.Columns[i].AppendValue(v)
	}
	o := decode.Options{Schema: s, Fields: map[string]string{"email": "p.email"}}
	err := Options{Hash: []string{"email"}, Secret: secret}.HashRows(o, batch.Upsert, rows)
	if got := decodetest.Text(s, rows, batch.Upsert, err); got != "id=1 p={}" {
		t.Errorf("got %s", got)
	}
}

func TestFilterCannotTestTheWriteTime(t *testing.T) {
	s := decodetest.Table("id int64 key; written_at timestamp")
	s.Columns[1].IsWriteTime = true
	if _, err := New(Options{Where: "written_at > '2026-01-01'"}, decode.Options{Schema: s}, newFormat); err == nil {
		t.Error("got no error")
	}
}

func TestRoundedDateTakesDatesAndTimes(t *testing.T) {
	s := decodetest.Table("id int64 key; day date null")
	s.Columns[1].Round, _ = schema.ParseRounding("1d in America/Los_Angeles")
	d, err := New(Options{}, decode.Options{Schema: s}, newFormat)
	if err != nil {
		t.Fatal(err)
	}
	for want, values := range map[string][]string{
		"id=1 day=2027-01-15": {`"2027-01-15"`, `"2027/1/15"`, `20833`, `[2027,1,15]`, `"2027-01-15T08:00:00Z"`, `1800000000000`},
		"id=1 day=2027-01-14": {`"2027-01-15T00:00:00Z"`, `"1799999999999"`, `{"$date":1799971200000}`},
		"!bad_type":           {`"2027-01-15 12:00:00"`, `20270115`, `true`},
	} {
		for value := range slices.Values(values) {
			if got := outcome(d, `{"id":1,"day":`+value+`}`); !decodetest.Matches(got, want) {
				t.Errorf("%s: got %s, want %s", value, got, want)
			}
		}
	}
}

func TestFilterSeesATimeBeforeItIsRounded(t *testing.T) {
	s := decodetest.Table("hour timestamp key; n int32")
	s.Columns[0].Round, _ = schema.ParseRounding("1h")
	d, err := New(Options{Where: "hour >= '2026-11-20T10:30:00Z'"}, decode.Options{Schema: s}, newFormat)
	if err != nil {
		t.Fatal(err)
	}
	for record, want := range map[string]string{
		`{"hour":"2026-11-20T10:40:00Z","n":1}`:   "hour=2026-11-20T10:00:00Z n=1",
		`{"hour":"2026-11-20T10:20:00Z","n":1}`:   "no row",
		`{"hour":"2026-11-20T10:40:00Z","n":"x"}`: "!bad_type column n",
	} {
		if got := outcome(d, record); !decodetest.Matches(got, want) {
			t.Errorf("%s: got %s, want %s", record, got, want)
		}
	}
}

// Debezium writes a time without a zone as if it were in UTC.
func TestRoundedDateTakesDebeziumsLocalTimes(t *testing.T) {
	s := decodetest.Table("id int64 key; day date null")
	s.Columns[1].Round, _ = schema.ParseRounding("1d in America/New_York")
	o := decode.Options{Schema: s, Format: "debezium-json", Changes: true, TimeZone: "America/New_York",
		TimestampUnit: decode.Microseconds}
	d, err := New(Options{}, o, newFormat)
	if err != nil {
		t.Fatal(err)
	}
	const event = `{"op":"c","source":{},"after":{"id":1,"day":%s}}`
	const withSchema = `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"id","type":"int64"},` +
		`{"field":"day","type":%q,"name":"io.debezium.time.%s"}]}]},"payload":` + event + `}`
	for _, record := range []string{
		fmt.Sprintf(withSchema, "int64", "MicroTimestamp", "1795140000000000"), // 2026-11-20 02:00
		fmt.Sprintf(withSchema, "string", "IsoTimestamp", `"2026-11-20T02:00:00Z"`),
		fmt.Sprintf(withSchema, "string", "ZonedTimestamp", `"2026-11-21T02:00:00Z"`),
		fmt.Sprintf(event, "1795140000000000"), fmt.Sprintf(event, "20777"),
	} {
		if got := outcome(d, record); got != "id=1 day=2026-11-20" {
			t.Errorf("%s: got %s", record, got)
		}
	}
}
