package convert

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
)

const rescueTable = "id int64 key; age int32 null; at timestamp null; code int64 null; mail string null; x json null"

// rescueSettings has rescue into x, and the variations that the words name.
func rescueSettings(words string) Settings {
	s := Settings{Options: decode.Options{Rescue: "x", Fields: map[string]string{"code": "error.code", "mail": "user.mail"}}}
	for word := range strings.FieldsSeq(words) {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "format":
			s.Format, s.CSV.Header = value, true
		case "drop":
			s.Drop = append(s.Drop, value)
		case "dropped":
			s.DroppedColumns = append(s.DroppedColumns, value)
		case "hash":
			s.Transforms.Hash = []string{"mail"}
		case "where":
			s.Transforms.Where = value + " > 0"
		case "rows":
			s.Rows = value
		case "age":
			s.Fields["age"] = value
		case "merge":
			s.Op = batch.Merge
		case "changes":
			s.Changes = true
		case "strict":
			s.RefuseUnknownFields = true
		case "evolve":
			s.Evolve = true
		case "cloudevents":
			s.Transforms.CloudEvents = true
		}
	}
	return s
}

func checkRescued(t *testing.T, settings Settings, value, want string) {
	t.Helper()
	got := convertedRows(t, rescueTable, settings, &kgo.Record{Value: []byte(value)})
	if hash := string(settings.Transforms.Secret.Hash(schema.String, []byte("m"))); !decodetest.Matches(
		strings.NewReplacer(hash, "HASH", batch.PatchPrefix, "patch{").Replace(got), want) {
		t.Errorf("%.300q:\n got %.300s\nwant %s", value, got, want)
	}
}

func TestRescueOfText(t *testing.T) {
	const connect = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int64"},{"field":"price","type":"bytes",` +
		`"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]},"payload":{"id":1,"price":"AJY="}}`
	for _, c := range []struct{ settings, value, want string }{
		{"", `{"id":1,"age":2,"error":{"code":3},"none":null}`, `id=1 age=2 code=3`},
		{"", `{"id":1,"age":0.25,"at":"","x":[1],"a.b":true}`, `id=1 x={"a\\.b":true,"age":0.25,"at":"","x":[1]}`},
		{"", `{"id":1,"error":"timed out"}`, `id=1 x={"error":"timed out"}`},
		{"", `{"id":1,"error":"{cut"}`, `id=1 x={"error":"{cut"}`},
		{"", `{"id":1,"error":{"code":"E1","why":{"a":1}}}`, `id=1 x={"error.code":"E1","error.why":{"a":1}}`},
		{"", `{"id":1,"error":"{\"code\":2,\"why\":3}"}`, `id=1 code=2 x={"error.why":3}`},
		{"", `"{\"id\":1,\"n\":2}"`, `id=1 x={"n":2}`},
		{"", `{"id":1,"age":"a","age":2,"age":3,"n":4,"n":5}`, `id=1 age=3 x={"age#1":"a","age#2":2,"n#1":4,"n":5}`},
		{"", `{"id":1,"age":2,"age":"a"}`, `id=1 x={"age#1":2,"age":"a"}`},
		{"", `{"id":1,"error":{"code":2},"error":null}`, `id=1 x={"error#1":{"code":2}}`},
		{"", `{"id":1,"age":NaN,"user":{"mail":"\ud83d"}}`, `id=1 x={"age":"NaN","user.mail":"\"\\ud83d\""}`},
		{"", `{"id":"a"}`, `!bad_type column id`},
		{"", `{"id":1,"age":"a`, `!bad_syntax`},
		{"strict", `{"id":1,"age":"a"}`, `id=1 x={"age":"a"}`},
		{"strict", `{"id":1,"n":2}`, `!unknown_field`},
		{"evolve", `{"id":1,"n":2}`, `needs id:int64 age:int32 at:timestamp code:int64 mail:string x:json n:float64`},
		{"evolve", `{"id":1,"age":3000000000}`, `needs id:int64 age:int64 at:timestamp code:int64 mail:string x:json`},
		{"evolve", `{"id":1,"":2,"age":0.5}`, `id=1 x={"":2,"age":0.5}`},
		{"where=age", `{"id":1,"age":"a"}`, `!bad_type column age`},
		{"where=id", `{"id":0,"age":"a"}`, `!no_row`},
		{"changes", `{"id":1,"n":2,"__deleted":"false"}`, `id=1 x={"n":2}`},
		{"changes", `{"id":1,"n":2,"__deleted":"true"}`, `delete id=1`},
		{"merge", `{"id":1}`, `id=1`},
		{"merge", `{"id":1,"age":"a","error":{"code":2},"n":null}`, `id=1 code=2 x=patch{"age":null,"error.code":null,"n":null,"age":"a"}`},

		{"drop=card drop=a.card drop=error.card", `{"id":1,"card":2,"a":[{"card":3,"b":4}],"error":[{"card":5}]}`,
			`id=1 x={"a":[{"b":4}],"error":[{}]}`},
		{"drop=a.card", `{"id":1,"a":"{\"card\":2}"}`, `id=1 x={"a":"{}"}`},
		{"drop=a.card", `{"id":1,"a":{"card":2,"b":NaN}}`, `!bad_syntax around a dropped`},
		{"drop=a.card", `{"id":1,"a":"{\"card\":2"}`, `!bad_syntax around a dropped`},
		{"drop=age", `{"id":1,"age":"a"}`, `id=1`},
		{"dropped=old dropped=user_phone dropped=error", `{"id":1,"old":2,"user":{"phone":3},"error":{"code":"a","why":4}}`,
			`id=1 x={"error.code":"a"}`},
		{"hash", `{"id":1,"user":{"mail":"a","n":2},"user":{"mail":"b","mail":"m"}}`, `id=1 mail=HASH x={"user#1":{"n":2}}`},
		{"hash", `{"id":1,"user":{"mail":["m"]}}`, `!bad_type column mail`},
		{"hash", `{"id":1,"user":[{"mail":"m"}]}`, `!bad_type column mail`},

		{"rows=in.data age=$.age", `{"age":"a","in":{"n":1,"data":[{"id":1,"n":2},{"id":2}]}}`,
			`id=1 x={"n":2,"$.age":"a","$.in.n":1}; id=2 x={"$.age":"a","$.in.n":1}`},
		{"rows=a[].b drop=$.a[].card", `{"a":[{"n":1,"card":2,"b":[{"id":1}]},{"b":[{"id":2}]}]}`, `id=1 x={"$.a[].n":1}; id=2`},
		{"rows=data hash drop=card", `{"old":[{"card":1,"user":{"mail":"m"},"n":2}],"data":[{"id":1}]}`,
			`id=1 x={"$.old":[{"user":{},"n":2}]}`},
		{"cloudevents", `{"specversion":"1.0","data":{"id":1,"n":2}}`, `id=1 x={"n":2}`},
		{"format=json-schema", "\x00\x00\x00\x00\x01" + `{"id":1,"n":2}`, `id=1 x={"n":2}`},

		{"format=csv drop=card", "id,AGE,n,CARD,,e\n1,a,2,3,4,", `id=1 x={"5":"4","age":"a","n":"2"}`},
		{"format=csv hash", "id,USER.MAIL,n\n1,m,\xff", `id=1 mail=HASH x={"n":"/w=="}`},
		{"format=csv rows=.", "id,age\n1,a\n2,3", `id=1 x={"age":"a"}; id=2 age=3`},

		{"format=debezium-json", `{"op":"u","source":{},"before":{"id":1,"n":1},"after":{"id":1,"age":0.5,"error":2,"n":3}}`,
			`id=1 x={"age":0.5,"error":2,"n":3}`},
		{"format=debezium-json drop=card", `{"ID":1,"AGE":0.5,"CARD":2,"__op":"c"}`, `id=1 x={"age":0.5}`},
		{"format=debezium-json", connect, `id=1 x={"price":1.50}`},
		{"format=debezium-json", `{"op":"u","source":{},"after":{"id":1,"age":2,"n":"__debezium_unavailable_value","o":3}}`,
			`id=1 age=2 x=patch{"\\iage":null,"\\iat":null,"\\ierror.code":null,"\\iuser.mail":null,"o":3}`},
		{"format=debezium-json", `{"op":"u","source":{},"after":{"id":1,"age":2,"at":"__debezium_unavailable_value"}}`,
			`id=1 age=2 x=patch{"\\iage":null,"\\ierror.code":null,"\\iuser.mail":null}`},
		{"format=debezium-json", `{"op":"c","source":{},"after":{"id":1,"n":"__debezium_unavailable_value"}}`, `!missing_value`},
		{"format=debezium-json", `{"op":"c","source":{},"after":"{\"id\":1,\"age\":\"a\",\"n\":2}"}`, `id=1 x={"age":"a","n":2}`},
		{"format=debezium-json", `{"op":"d","source":{},"before":{"id":1,"n":2}}`, `delete id=1`},
	} {
		t.Run(c.settings, func(t *testing.T) { checkRescued(t, rescueSettings(c.settings), c.value, c.want) })
	}
}

func TestRescueOfAvro(t *testing.T) {
	text := func(s string) string { return string(binary.AppendVarint(nil, int64(len(s)))) + s }
	user := `{"type":"record","name":"U","fields":[{"name":"email","aliases":["mail"],"type":"string"},{"name":"n","type":"long"}]}`
	row := `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"years","aliases":["age"],"type":"string"},` +
		`{"name":"error","type":["string",{"type":"map","values":"long"}]},{"name":"user","type":["null",` + user + `,` +
		avroRecord("V") + `]},{"name":"pan","aliases":["card"],"type":"string"}]}`
	value := func(fault string) string {
		return "\x02" + text("a") + fault + "\x02" + text("m") + "\x04" + text("4111")
	}
	for _, c := range []struct{ settings, schema, value, want string }{
		{"format=avro", row, value("\x00" + text("e")), `id=1 mail=HASH x={"age":"a","error":"e","user.n":2}`},
		{"format=avro", row, value("\x02\x04" + text("code") + "\x06" + text("why") + "\x08\x00"),
			`id=1 code=3 mail=HASH x={"age":"a","error.why":4,"user.n":2}`},
		{"format=avro rows=in.data", avroRecord("B", "n", `"long"`, "in", avroRecord("I", "data", `{"type":"array","items":`+row+"}")),
			"\x0a\x02" + value("\x02\x00") + "\x00", `id=1 mail=HASH x={"age":"a","user.n":2,"$.n":5}`},
		{"format=debezium-avro", avroRecord("E", "before", `["null",`+row+"]", "after", `["null","R"]`, "op", `"string"`),
			"\x00\x02" + value("\x02\x00") + text("c"), `id=1 mail=HASH x={"age":"a","user.n":2}`},
	} {
		s := rescueSettings(c.settings + " hash drop=card")
		s.Given.Value = c.schema
		checkRescued(t, s, c.value, c.want)
	}
}

func TestRescueOfProtobuf(t *testing.T) {
	const row = `message R { int64 id = 1; optional string age = 2; optional string error = 3; U user = 4; optional string card = 5; }
		message U { string mail = 1; repeated int32 n = 2; }`
	const value = "\x08\x01\x12\x01a\x1a\x01e\x22\x05\x0a\x01m\x10\x02\x2a\x01\xff\x30\x07"
	const want = `id=1 mail=HASH x={"6":7,"age":"a","error":"e","user.n":[2]`
	for _, c := range []struct{ settings, schema, value, want string }{
		{"", row, value, want + "}"},
		{"", row, "\x08\x01\x12\x012", "id=1 age=2"},
		{"", "message R { int64 id = 1; string age = 2; }", "\x08\x01\x12\x01a", `id=1 x={"age":"a"}`},
		{"", "message R { int64 id = 1; }", "\x08\x01\x12\x01a", `id=1 x={"2":"a"}`},
		{"rows=data", "message B { repeated R data = 1; int32 n = 2; }" + row, fmt.Sprintf("\x0a%c%s\x10\x05", len(value), value),
			want + `,"$.n":5}`},
	} {
		s := rescueSettings(c.settings + " format=protobuf hash drop=card")
		s.Given.Value = `syntax = "proto3"; ` + c.schema
		checkRescued(t, s, c.value, c.want)
	}
}

func TestRescuedValuesAreCountedWithTheirRemedy(t *testing.T) {
	s, table := rescueSettings(""), decodetest.Table(rescueTable)
	table.Columns[1].Default = &schema.Value{Int: 7}
	c, err := New(&s, table, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]string{
		`"age":0.25`:       "age inexact change its type to float64",
		`"age":3000000000`: "age out_of_range change its type to int64",
		`"age":"secret"`:   "age bad_type change its type to string",
		`"age":{}`:         "age bad_type change its type to json",
		`"at":""`:          "at bad_type set empty_as_null",
		`"error":"secret"`: "code bad_type add a json column",
		`"secret":1,"b":2`: " unknown_field add columns for them, or set on_unknown_field: evolve; or list them in drop_fields 2",

		`"at":"2026-01-01 12:00:00"`: "time_zone",
	} {
		rows := batch.NewBuilder(table.Columns, 1)
		c.Convert(&kgo.Record{Value: []byte(`{"id":1,` + value + "}")}, rows)
		if got := fmt.Sprint(c.rescued); !strings.Contains(got, want) || strings.Contains(got, "secret") || len(c.rescued) != 1 {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
		if rows.View().Columns[1].IsNull(0) != strings.HasPrefix(want, "age") {
			t.Errorf("%s: the default must stand only for an absent value", value)
		}
	}
}

func TestRescueTakesWhatEvolveCannotAdd(t *testing.T) {
	value := `{"id":1`
	for i := range 300 {
		value += fmt.Sprintf(`,"f%03d":1`, i)
	}
	s, table, r := rescueSettings("evolve"), decodetest.Table(rescueTable), &kgo.Record{Value: []byte(value + "}")}
	for _, rescued := range []int64{300, 44} {
		c, err := New(&s, table, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, why := c.Convert(r, batch.NewBuilder(table.Columns, 1))
		if c.rescued[0].Values != rescued || (why == nil) != (rescued == 44) {
			t.Fatalf("got %v and %v, want %d rescued values", c.rescued, why, rescued)
		} else if why != nil {
			table = why.Needs
		}
	}
}

func TestRescuedValuesAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	long := strings.Repeat("k", 500)
	checkRescued(t, rescueSettings("age="+long+".age"), `{"id":1,"`+long+`":{"a":1`+strings.Repeat(`,"a":1`, 3000)+"}}",
		"!too_large much larger than their record")
	checkRescued(t, rescueSettings("rows=data where=id"), `{"n":"`+strings.Repeat(long, 1000)+`","data":[{"id":0}`+
		strings.Repeat(`,{"id":0}`, 600)+`,{"id":1}]}`, "!too_large repeat to more than")
}

// FuzzRescue checks that rescue changes no value of a record that was a row without it, and that its cell
// is valid and lacks the dropped field.
func FuzzRescue(f *testing.F) {
	for _, seed := range []string{
		`{"id":1,"age":2,"age":"a","error":{"code":1,"card":"4111","why":[None]},"n":{"a":"\ud83d"}}`,
		`{"id":1,"error":"{\"card\":\"4111\",\"code\":{}}","user":[],"at":{"$date":1}}`, ` { "id" : 1 , "\u0061" : [ ] , "" : "" } `,
	} {
		f.Add([]byte(seed))
	}
	table := decodetest.Table(rescueTable)
	with, without := rescueSettings("drop=error.card"), rescueSettings("drop=error.card drop=x")
	without.Rescue = ""
	rescuing, errRescuing := New(&with, table, nil, nil)
	plain, errPlain := New(&without, table, nil, nil)
	if err := errors.Join(errRescuing, errPlain); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		got, want := batch.NewBuilder(table.Columns, 1), batch.NewBuilder(table.Columns, 1)
		_, why := rescuing.Convert(&kgo.Record{Value: value}, got)
		_, wantWhy := plain.Convert(&kgo.Record{Value: value}, want)
		if why != nil {
			if wantWhy == nil && !strings.Contains(why.Message, "rescue") {
				t.Fatalf("a row has become a bad record: %s", why.Message)
			}
			return
		}
		text, cell, _ := strings.Cut(decodetest.Text(table, got, 0, nil), " x={")
		if wantWhy == nil && text != decodetest.Text(table, want, 0, nil) && !strings.Contains(string(value), "x={") {
			t.Fatalf("got %s, want %s", text, decodetest.Text(table, want, 0, nil))
		}
		x := got.View().Columns[5].Value(0)
		if !x.Null && (!json.Valid(x.Bytes) || !utf8.Valid(x.Bytes) || batch.Members(x)["error.card"] != nil) {
			t.Fatalf("got the cell {%s", cell)
		}
	})
}

func TestRescueTakesWhatDoesNotBelongInABatch(t *testing.T) {
	for _, c := range []struct{ settings, value, want string }{
		{"", `{"in":{"data":[7,{"n":1},null,"a"]}}`, `i=0 n=1 x={"$.in.data[0]":7,"$.in.data[3]":"a"}`},
		{"", `{"in":{"data":{"n":1}}}`, `i=0 x={"$.in.data":{"n":1}}`},
		{"", `{"in":[1]}`, `i=0 x={"$.in":[1]}`},
		{"drop=card", `{"in":[{"data":[{"card":1}]}]}`, `!envelope`},
	} {
		s := rescueSettings(c.settings + " rows=in.data")
		s.Fields, s.Add = nil, map[string]string{"i": "index"}
		got := convertedRows(t, "i int32 key; n int64 null; x json null", s, &kgo.Record{Value: []byte(c.value)})
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.value, got, c.want)
		}
	}
}
