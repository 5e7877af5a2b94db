package registry_test

import (
	"encoding/binary"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/registry"
)

// subjectSchema is a schema of a subjectRegistry.
type subjectSchema struct {
	context, subject string
	id               int
	text, reference  string
}

// subjectRegistry has Confluent's API with contexts.
type subjectRegistry struct {
	schemas  []subjectSchema
	lax      bool // the subject of a lookup finds the context, and need not have the schema
	unlisted bool // there is no route for the subjects of an id
}

func (g subjectRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, subject := strings.Split(r.URL.Path, "/")[1:], r.URL.Query().Get("subject")
	find := func(fits func(s subjectSchema) bool) int { return slices.IndexFunc(g.schemas, fits) }
	var at int
	code := "40403"
	if path[0] == "subjects" {
		at, code = find(func(s subjectSchema) bool { return s.context+s.subject == path[1] }), "40401"
	} else {
		at = find(func(s subjectSchema) bool { return strconv.Itoa(s.id) == path[2] && s.subject == subject })
		if at < 0 && (g.lax || subject == "") {
			at = find(func(s subjectSchema) bool { return strconv.Itoa(s.id) == path[2] && s.context == "" })
		}
	}
	listing := path[len(path)-1] == "subjects"
	if at < 0 || listing && g.unlisted {
		http.Error(w, `{"error_code":`+code+`}`, http.StatusNotFound)
		return
	}
	s := g.schemas[at]
	var response any = []string{s.context + s.subject}
	if !listing {
		references := []any{}
		if s.reference != "" {
			references = append(references, map[string]any{"name": s.reference, "subject": s.reference, "version": 1})
		}
		response = map[string]any{"subject": s.context + s.subject, "schema": s.text, "references": references}
	}
	_ = json.NewEncoder(w).Encode(response) // the client reports a failure
}

// outcome converts a record of the topic dc1.app as an owner does. For a tombstone it returns the
// key.
func (g subjectRegistry) outcome(t *testing.T, table string, o decode.Options, r decode.Record) string {
	t.Helper()
	server := httptest.NewServer(g)
	defer server.Close()
	client, err := registry.New(registry.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	o.Format, o.Changes, r.Topic = "avro", true, "dc1.app"
	v := &ingest.SettingsVersion{Settings: ingest.Settings{Options: o}, Schema: decodetest.Table(table)}
	trial, err := ingest.Try(t.Context(), v, client, []decode.Record{r}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(trial.Refused) > 0 {
		return "!" + trial.Refused[0]
	}
	var words []string
	for i, c := range trial.Rows.Columns {
		words = append(words, v.Schema.Columns[i].Name+"="+strconv.FormatInt(c.Value(0).Int, 10))
	}
	return strings.Join(words, " ")
}

func TestSchemaIsLookedUpInTheContextOfItsSubject(t *testing.T) {
	record := func(name, a, b, kind string) string {
		return `{"type":"record","name":"` + name + `","fields":[{"name":"` + a +
			`","type":"long"},{"name":"` + b + `","type":"` + kind + `"}]}`
	}
	g := subjectRegistry{schemas: []subjectSchema{
		{"", "other-value", 7, record("Old", "a", "b", "long"), ""},
		{":.eu:", "dc1.app-value", 7, record("New", "b", "a", "long"), ""},
		{"", "shop.Order", 8, record("Order", "a", "b", "long"), ""},
		{":.eu:", "dc1.app-value", 9, record("Outer", "a", "in", "In"), "In"},
		{"", "In", 10, record("In", "b", "c", "long"), ""},
		{":.eu:", "In", 10, record("In", "c", "b", "long"), ""},
	}}
	for _, c := range []struct {
		o           decode.Options
		value, want string
	}{
		{decode.Options{}, "\x07\x02\x04", "a=2 b=1"},
		{decode.Options{}, "\x08\x02\x04", "a=1 b=2"},
		{decode.Options{Fields: map[string]string{"b": "in.b"}}, "\x09\x02\x04\x06", "a=1 b=3"},
		{decode.Options{}, "\x0b\x02\x04", "!unknown_schema"},
	} {
		got := g.outcome(t, "a int64 key; b int64", c.o, decode.Record{Value: []byte("\x00\x00\x00\x00" + c.value)})
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.value, got, c.want)
		}
	}
}

// TestLongKeyDeletesNoOtherRow has the key 25198593 of LongSerializer, which is also schema 1 with
// the Avro long 8192.
func TestLongKeyDeletesNoOtherRow(t *testing.T) {
	const asAvro, rejected = "id=8192", "!unknown_schema key_format: binary"
	for _, c := range []struct {
		subject  string
		unlisted bool
		o        decode.Options
		want     string
	}{
		{"dc1.app-key", false, decode.Options{}, asAvro},
		{"dc1.app-key", true, decode.Options{}, asAvro},
		{"app-key", false, decode.Options{}, asAvro},
		{"dc1.app-shop.Key", false, decode.Options{}, asAvro},
		{"shop.Key", false, decode.Options{}, rejected},
		{"shop.Key", false, decode.Options{KeyFormat: "avro"}, asAvro},
		{"other-key", false, decode.Options{}, rejected},
		{"other-key", true, decode.Options{}, rejected},
		{"dc1.app-value", false, decode.Options{}, rejected},
		{"other-key", false, decode.Options{Add: map[string]string{"id": "key"}}, rejected},
		{"other-key", false, decode.Options{KeyFormat: "avro"}, asAvro},
		{"other-key", false, decode.Options{KeyFormat: decode.BinaryKeys}, "id=25198593"},
	} {
		for _, lax := range []bool{false, true} {
			g := subjectRegistry{[]subjectSchema{{"", c.subject, 1, `"long"`, ""}, {"", "dc1.app-value", 2, `"long"`, ""}}, lax, c.unlisted}
			got := g.outcome(t, "id int64 key", c.o, decode.Record{Key: binary.BigEndian.AppendUint64(nil, 25198593)})
			if !decodetest.Matches(got, c.want) {
				t.Errorf("%+v, lax %v: got %s, want %s", c, lax, got, c.want)
			}
		}
	}
}

// The registry ignores the subject of a lookup, and does not list the subjects of an id.
func TestLongKeyNeedsEvidenceOfItsSchema(t *testing.T) {
	value := subjectSchema{"", "shop.Order", 1, `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`, ""}
	for _, schemas := range [][]subjectSchema{{value}, {value, {"", "dc1.app-key", 2, `"string"`, ""}}} {
		key := decode.Record{Key: binary.BigEndian.AppendUint64(nil, 25_329_665)}
		got := subjectRegistry{schemas, true, true}.outcome(t, "id int64 key", decode.Options{}, key)
		if !decodetest.Matches(got, "!unknown_schema key_format") {
			t.Errorf("%d schemas: got %s, want a rejection", len(schemas), got)
		}
	}
}
