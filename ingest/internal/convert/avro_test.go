package convert

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/transform"
	"nyala/store/batch"
)

// avroRecord builds a schema from pairs of a field and its type. A field is "name" or "name<alias".
func avroRecord(name string, pairs ...string) string {
	var fields []string
	for i := 0; i < len(pairs); i += 2 {
		field, alias, renamed := strings.Cut(pairs[i], "<")
		if renamed {
			alias = `,"aliases":["` + alias + `"]`
		}
		fields = append(fields, `{"name":"`+field+`","type":`+pairs[i+1]+alias+`}`)
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(fields, ",") + `]}`
}

func avroText(s string) string { return string(binary.AppendVarint(nil, int64(len(s)))) + s }

// convertedText formats a record's outcome as decodetest.Text does, or as "needs" and the columns
// that the table would have.
func convertedText(t *testing.T, table string, settings Settings, r *kgo.Record) string {
	t.Helper()
	s := decodetest.Table(table)
	c, err := New(&settings, s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 1)
	op, why := c.Convert(r, rows)
	switch {
	case why == nil:
		return decodetest.Text(s, rows, op, nil)
	case why.Needs == nil:
		return "!" + why.Message
	}
	if err := why.Needs.Follows(s); err != nil && s.Key != nil {
		t.Errorf("the next schema is invalid: %v", err)
	}
	text := "needs"
	for _, column := range why.Needs.Columns {
		text += " " + column.Name + ":" + column.FullTypeText()
	}
	return text
}

func TestAvroTypesAndNames(t *testing.T) {
	const (
		text, one = `"string"`, "\x02"
		secret    = "Jefe" // the second test case of RFC 4231
		plain     = "what do ya want for nothing?"
		hashed    = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"
	)
	type o = decode.Options
	drop := func(paths ...string) o { return o{Drop: paths} }
	union := func(branches ...string) string { return "[" + strings.Join(branches, ",") + "]" }
	in, out := avroRecord("bank.In", "cents", `"long"`, "card", text), avroRecord("Out", "cents", `"long"`)
	person := avroRecord("P", "name", text, "mobile<phone", text)
	ann := avroText("Ann") + avroText("555")
	for name, c := range map[string]struct {
		columns string
		fields  []string
		options o
		hash    string
		body    string
		want    string
	}{
		"bytes into string":       {"v string null", []string{"v", `"bytes"`}, o{}, "", avroText("Ann"), "v=Ann"},
		"bytes that are not text": {"v string null", []string{"v", `"bytes"`}, o{}, "", avroText("\xff"), "!bad_utf8 type binary"},
		"bytes into a number":     {"v int64 null", []string{"v", `"bytes"`}, o{}, "", avroText("12"), "v=12"},
		"bytes into json":         {"v json null", []string{"v", `"bytes"`}, o{}, "", avroText("Ann"), `v="QW5u"`},
		"string into binary":      {"v binary null", []string{"v", text}, o{}, "", avroText("Anna"), "v=QW5uYQ=="},
		"bytes as base64":         {"v string null", []string{"v", `"bytes"`}, o{Base64: true}, "", avroText("\xff"), "v=/w=="},
		"base64 is not a number":  {"v int64 null", []string{"v", `"bytes"`}, o{Base64: true}, "", avroText("12"), "!bad_type"},
		"base64 into binary":      {"v binary null", []string{"v", text}, o{Base64: true}, "", avroText("Anna"), "v=Anna"},

		"alias": {"email string null", []string{"mail<email", text}, o{}, "", avroText("a"), "email=a"},
		"alias and name": {"email string null; mail string null", []string{"mail<email", text}, o{}, "", avroText("a"),
			"email=a mail=a"},
		"alias is known": {
			"email string null", []string{"mail<email", text}, o{RefuseUnknownFields: true}, "", avroText("a"), "email=a",
		},
		"alias is hashed": {
			"email string null", []string{"mail<email", text}, o{Evolve: true}, "email", avroText(plain),
			"email=" + hashed,
		},
		"alias widens": {
			"n int32 null", []string{"count<n", `"long"`}, o{Evolve: true}, "", one, "needs n:int64",
		},
		"aliases on a path": {
			"phone string null; name string null", []string{"client<customer", person},
			o{Evolve: true, Fields: map[string]string{"phone": "customer.phone", "name": "client.name"}}, "", ann,
			"phone=555 name=Ann",
		},
		"dropped alias adds no column": {
			"n int64 null", []string{"n", `"long"`, "pan<card", text}, o{Evolve: true, Drop: []string{"card"}}, "", one + avroText("4111"),
			"n=1",
		},
		"dropped alias is known": {
			"n int64 null", []string{"n", `"long"`, "pan<card", text}, o{RefuseUnknownFields: true, Drop: []string{"card"}}, "",
			one + avroText("4111"), "n=1",
		},
		"dropped alias fills no column": {"pan string null", []string{"pan<card", text}, drop("card"), "", avroText("4111"),
			""},
		"dropped name fills no column": {"card string null", []string{"pan<card", text}, drop("pan"), "", avroText("4111"), ""},
		"dropped alias is cut out": {
			"client json null", []string{"client<customer", `{"type":"array","items":` + person + `}`}, drop("customer.phone"),
			"", one + ann + "\x00",
			`client=[{"name":"Ann"}]`,
		},
		"dropped alias is cut out of text": {
			"attrs json null", []string{"attrs<props", text}, drop("props.card"), "", avroText(`{"card":1}`),
			`attrs="{}"`,
		},
		"dropped alias is cut out of a map": {
			"attrs json null", []string{"attrs<props", `{"type":"map","values":"long"}`}, drop("props.card"), "",
			"\x04" + avroText("card") + one + avroText("n") + one + "\x00", `attrs={"n":1}`,
		},

		"union of records": {
			"v json null", []string{"v", union(`"null"`, in, out)}, o{}, "", "\x04" + one, `v={"Out":{"cents":1}}`,
		},
		"union of one record": {"v json null", []string{"v", union(text, out)}, o{}, "", one + one, `v={"cents":1}`},
		"union in an array": {
			"v json null", []string{"v", `{"type":"array","items":` + union(text, `{"type":"map","values":"long"}`, out) + `}`}, o{}, "",
			"\x06\x00\x00\x02\x00\x04" + one + "\x00", `v=["",{"map":{}},{"Out":{"cents":1}}]`,
		},
		"path through a union": {
			"n int64 null", []string{"v", union(in, out)}, o{Fields: map[string]string{"n": "v.cents"}}, "", one + one, "n=1",
		},
		"dropped field of a branch": {
			"v json null", []string{"v", union(in, out)}, drop("v.card"), "", "\x00" + one + avroText("4111"),
			`v={"bank.In":{"cents":1}}`,
		},
	} {
		row := avroRecord("Row", c.fields...)
		envelope := avroRecord("Envelope", "before", union(`"null"`, row), "after", union(`"null"`, `"Row"`), "op", text)
		for format, record := range map[string][2]string{"avro": {row, c.body},
			"debezium-avro": {envelope, "\x00\x02" + c.body + avroText("c")}} {
			s := Settings{Options: c.options}
			s.Format, s.Given.Value = format, record[0]
			if c.hash != "" {
				s.Transforms = transform.Options{Hash: []string{c.hash}, Secret: secret}
			}
			if got := convertedText(t, c.columns, s, &kgo.Record{Value: []byte(record[1])}); !decodetest.Matches(got, c.want) {
				t.Errorf("%s, %s: got %s, want %s", name, format, got, c.want)
			}
		}
	}
}

func TestRenamedFieldOfAKeyNamesItsRow(t *testing.T) {
	key := avroRecord("K", "shop", `"long"`, "number<id", `"long"`)
	for _, add := range []map[string]string{nil, {"id": "key"}} {
		s := Settings{Options: decode.Options{Format: "avro", Changes: true, Add: add,
			Given: decode.Given{Value: key, Key: key}}}
		if got := convertedText(t, "id int64 key", s, &kgo.Record{Key: []byte("\x02\x04")}); got != "delete id=2" {
			t.Errorf("add %v: got %s", add, got)
		}
	}
}
