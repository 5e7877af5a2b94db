package transform

import (
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
)

func eventOf(op, table, before, after string) string {
	return fmt.Sprintf(`{"op":%q,"source":{"table":%q},"before":%s,"after":%s}`, op, table, before, after)
}

func newEventDecoder(t *testing.T, table string, transforms Options, o decode.Options) *Decoder {
	t.Helper()
	o.Schema, o.Format, o.Changes, o.Fields = decodetest.Table(table), "debezium-json", true, map[string]string{"tbl": "source.table"}
	d, err := New(transforms, o, newFormat)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestEventsOfOtherSourceTablesAreLeftOut(t *testing.T) {
	const table, row, small = "id int64 key; n int32 null; tbl string null", `{"id":1,"n":5}`, `{"id":1,"n":0}`
	const routed = `-{"id":1,"__dbz__physicalTableIdentifier":"pg.public.`
	for _, condition := range []string{"tbl = 'orders' and n > 0", "not (tbl != 'orders' or n <= 0)",
		"tbl like 'o%' and (n > 0 or id = 7)"} {
		d := newEventDecoder(t, table, Options{Where: condition}, decode.Options{})
		for record, want := range map[string]string{
			eventOf("c", "orders", "null", row):                 "id=1 n=5 tbl=orders",
			eventOf("u", "orders", "null", small):               "delete id=1",
			eventOf("d", "orders", small, "null"):               "delete id=1 tbl=orders",
			routed + `orders"}`:                                 "delete id=1",
			eventOf("c", "customers", "null", row):              "no row",
			eventOf("u", "customers", `{"id":2}`, row):          "no row",
			eventOf("c", "customers", "null", `{"id":"other"}`): "no row",
			eventOf("d", "customers", row, "null"):              "no row",
			eventOf("d", "customers", `{"code":"x"}`, "null"):   "no row",
			eventOf("t", "customers", "null", "null"):           "no row",
			routed + `customers"}`:                              "no row",
			`-{"id":1}`:                                         "no row",
		} {
			if got := outcome(d, record); !decodetest.Matches(got, want) || d.Format.AsRow().Event.Moved {
				t.Errorf("%s: %s: got %s, want %s", condition, record, got, want)
			}
		}
	}
	other := eventOf("c", "customers", "null", small)
	if got := outcome(newEventDecoder(t, table, Options{Where: "tbl = 'orders' or n > 0"}, decode.Options{}), other); got != "delete id=1" {
		t.Errorf("a table whose rows may fit: got %s", got)
	}
}

func TestScopeOfATruncation(t *testing.T) {
	add := map[string]string{"topic": "topic", "site": decode.ConstantPrefix + "eu"}
	for _, c := range []struct {
		table, want string
		transforms  Options
	}{
		{table: "id int64 key; tbl string; topic string; site string", want: plain},
		{table: "id int64 key; tbl string key; topic string key; site string key", want: plain + " shop eu"},
		{table: "id int64 key; tbl string; topic string; site string", want: hashed,
			transforms: Options{Hash: []string{"tbl"}, Secret: secret}},
	} {
		d := newEventDecoder(t, c.table, c.transforms, decode.Options{Add: add})
		r := decode.Record{Topic: "shop", Value: []byte(eventOf("t", plain, "null", "null"))}
		op, err := d.Decode(&r, batch.NewBuilder(d.Format.AsRow().Options.Schema.Columns, 1))
		var got []string
		for _, column := range d.Scope().Columns {
			got = append(got, string(column.Bytes(0)))
		}
		if op != batch.Truncate || err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got operation %d, %q and %v, want %s", c.table, op, got, err, c.want)
		}
	}
}
