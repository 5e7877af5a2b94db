package cloudevents

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

var added = map[string]string{"id": "headers.ce_id", "kind": "headers.content-type"}

var events = []struct{ format, header, value, want string }{
	{"", "ce_specversion=1.0", `{"data":1}`, `||{"data":1}`},
	{"", "ce_specversion=1.0", ``, `||{}`},
	{"", "", "\ufeff" + `{ "data" : {"a":1} , "\u0069d":"a\"b", "specversion":"1.0" }`, `a"b||{"a":1}`},
	{"", "content-type=Application/CloudEvents+json; charset=UTF-8",
		`{"specversion":"1.0","id":7,"datacontenttype":"text/json","data":null}`, `7|text/json|{}`},
	{"", "ce_id=outside", `{"specversion":"1.0","data_base64":"eyJhIjoxfQ=="}`, `||{"a":1}`},
	{"csv", "", `{"specversion":"1.0","data":"1,\"a\"\n"}`, "||1,\"a\"\n"},
	{"protobuf", "", `{"specversion":"1.0","data":"CAE="}`, "||\b\x01"},
	{"protobuf", "", `{"specversion":"1.0","data":{}}`, "!bad_syntax base64"},
	{"", "", `{"specversion":"1.0","data_base64":"?"}`, "!bad_syntax base64"},
	{"", "", `{"id":"a"}`, "!envelope without specversion"},
	{"", "", `{"specversion":"1.0"`, "!bad_syntax"},
	{"", "", `{"specversion":"1.0"}{}`, "!bad_syntax"},
	{"", "content-type=application/cloudevents-batch+json", `[]`, "!envelope batch"},
	{"", "content-type=application/cloudevents+avro", `x`, "!envelope not JSON"},
}

func TestEvents(t *testing.T) {
	for _, c := range events {
		name, text, _ := strings.Cut(c.header, "=")
		p := New(&decode.Options{Format: c.format, Add: added})
		r, err := p.Open(&decode.Record{Value: []byte(c.value), Headers: []decode.Header{{Key: name, Value: []byte(text)}}}, true)
		got := "!" + strings.TrimPrefix(fmt.Sprint(err), "decode: ")
		if err == nil {
			got = fmt.Sprintf("%s|%s|%s", r.Header("ce_id"), r.Header(contentType), r.Value)
		}
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.value, got, c.want)
		}
	}
}

func TestAnEventWithoutValueIsATombstoneOnlyAmongChanges(t *testing.T) {
	event := &decode.Record{Headers: []decode.Header{{Key: "ce_specversion", Value: []byte("1.0")}}}
	for _, deletes := range []bool{false, true} {
		if r, err := New(&decode.Options{}).Open(event, deletes); err != nil || (r.Value == nil) != deletes {
			t.Errorf("deletes %v: got %v, %v", deletes, r, err)
		}
	}
}

// FuzzOpen checks that an event has the id that encoding/json finds, never that of an earlier
// event, and is not a tombstone.
func FuzzOpen(f *testing.F) {
	for _, c := range events {
		f.Add([]byte(c.value))
	}
	p := New(&decode.Options{Add: added})
	f.Fuzz(func(t *testing.T, value []byte) {
		var r *decode.Record
		var err error
		decodetest.Bounded(t, len(value), 4<<10, func() {
			p.Release()
			r, err = p.Open(&decode.Record{Value: append([]byte{}, value...)}, true)
		})
		if err != nil {
			return
		}
		var members map[string]json.RawMessage
		if err := json.Unmarshal([]byte(strings.TrimPrefix(string(value), "\ufeff")), &members); err != nil || r.Value == nil {
			t.Fatalf("got the value %q: %v", r.Value, err)
		}
		id := string(members["id"])
		if id != "null" && (!strings.HasPrefix(id, `"`) || json.Unmarshal(members["id"], &id) == nil) && id != string(r.Header("ce_id")) {
			t.Fatalf("got the id %q, want %q", r.Header("ce_id"), id)
		}
	})
}
