package ingest

import (
	"cmp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/store/schema"
)

func TestHashedFieldReachesNoOtherColumn(t *testing.T) {
	const user, row = `{"mail":"77","n":2}`, `{"id":1,"user":{"mail":"77","n":2}}`
	long := strings.Repeat("x", 200)
	avro := avroRecord("R", "id", `"long"`, "user",
		`{"type":"record","name":"U","fields":[{"name":"email","aliases":["mail"],"type":"string"},{"name":"n","type":"long"}]}`)
	for _, c := range []struct {
		column, path, value, want string
		edit                      func(*Settings)
	}{
		{column: "json", want: `v={"n":2}`},
		{column: "map<string,int64>", want: `v={"n":2}`},
		{column: "struct{mail:string|n:int64}", want: `v={"mail":null,"n":2}`},
		{column: "struct{n:int64}", want: `v={"n":2}`, edit: func(s *Settings) { s.Evolve = true }},
		{column: "string", value: `{"id":1,"user":"{\"mail\":\"77\",\"n\":2}"}`, want: `v={"n":2}`},
		{column: "string", path: "user.mail", want: "v=HASH"},
		{column: "int64", path: "user.mail"},
		{column: "struct{mail:string}", want: `v={"mail":null}`, edit: func(s *Settings) { s.Transforms.Where = "v.mail = '77'" }},
		{column: "json", value: "\x02\x0477\x04", want: `v={"n":2}`, edit: func(s *Settings) { s.Format, s.Given.Value = "avro", avro }},
		{column: "json", path: "before.user", value: `{"op":"u","source":{},"before":` + row + `,"after":` + row + "}", want: `v={"n":2}`,
			edit: func(s *Settings) { s.Format = "debezium-json" }},
		{column: "json", path: "$.old", value: `{"type":"update","old":{"user":` + user + `},"data":` + row + "}",
			want: `v={"user":{"n":2}}`,
			edit: func(s *Settings) { s.Rows, s.Envelope = ".", &decode.ChangeEnvelope{Like: "maxwell"} }},
		{column: "list<map<string,json>>", path: "$.all", value: `{"all":[{"id":1,"pad":"` + long + `","user":` + user + "}]}",
			want: `v=[{"id":1,"pad":"` + long + `","user":{"n":2}}]`, edit: func(s *Settings) { s.Rows = "all" }},
	} {
		s := Settings{Options: decode.Options{Edition: 2, Fields: map[string]string{"mail": "user.mail", "v": cmp.Or(c.path, "user")}},
			Transforms: transform.Options{Hash: []string{"mail"}}}
		if c.edit != nil {
			c.edit(&s)
		}
		convert := func() string {
			got := convertedRows(t, "id int64 key; mail string; v "+c.column+" null", s, &kgo.Record{Value: []byte(cmp.Or(c.value, row))})
			return strings.ReplaceAll(got, string(s.Transforms.Secret.Hash(schema.String, []byte("77"))), "HASH")
		}
		if got, want := convert(), strings.TrimSpace("id=1 mail=HASH "+c.want); got != want {
			t.Errorf("%s from %s: got %s, want %s", c.column, c.path, got, want)
		}
		s.Rules = decode.FourthRules
		if got := convert(); !strings.Contains(got, "77") && !strings.HasPrefix(got, "needs") {
			t.Errorf("%s from %s: older rules have changed their outcome to %s", c.column, c.path, got)
		}
	}
}

func TestFieldThatAnotherConnectorHashesIsNotRescued(t *testing.T) {
	s := Settings{Options: decode.Options{Rescue: "x"}}
	s.Transforms.TableHashes = []transform.TableHash{{Column: "mail", Field: "user.mail"}}
	checkRescued(t, s, `{"id":1,"mail":"m","user":{"mail":"m","n":2}}`, `id=1 mail=HASH x={"user":{"n":2}}`)
}
