package protobuf

import (
	"encoding/base64"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func TestMessagePathsCountTheMessagesOfTheText(t *testing.T) {
	const (
		ab       = `message A { optional int32 a = 1; } message B { optional int32 b = 1; } }`
		withMap  = proto3 + `package shop; message M { map<string, string> tags = 1; ` + ab
		withBoth = `message M { map<string, string> x = 1; optional group G = 2 {} map<string, string> y = 3; ` + ab
		printed  = proto3 + `message M { repeated .M.TagsEntry tags = 1;
			message TagsEntry { option map_entry = true; string key = 1; string value = 2; } ` + ab
	)
	compiled := protodesc.ToFileDescriptorProto(descriptorOf(withMap, "").ParentFile())
	descriptor := base64.StdEncoding.EncodeToString(must(proto.Marshal(compiled)))
	for _, c := range []struct {
		text     string
		position byte
		want     string
	}{
		{withMap, 0, "a=7"},
		{withMap, 1, "b=7"},
		{withMap, 2, "b=7"}, // only a serializer that counts the map's entry writes this
		{withBoth, 0, "a=7"},
		{withBoth, 1, "b=7"},
		{printed, 1, "a=7"},
		{printed, 2, "b=7"},
		{descriptor, 1, "a=7"},
		{descriptor, 2, "b=7"},
	} {
		value := append([]byte(prefix+"\x04\x00"), 2*c.position, 0x08, 7)
		if got := decodetest.Outcome(registered(c.text, abc, decode.Options{}), decode.Record{Value: value}); got != c.want {
			t.Errorf("%s: position %d: got %s, want %s", c.text, c.position, got, c.want)
		}
	}
}

func TestBytesAndStringsArePromoted(t *testing.T) {
	const text, table = proto3 + `message M { bytes a = 1; string b = 2; }`, "a string null; b binary null"
	r := decode.Record{Value: []byte(prefix + "\x00\x0a\x03Ann\x12\x04Anna")}
	for asBase64, want := range map[bool]string{true: "a=QW5u b=Anna", false: "a=Ann b=QW5uYQ=="} {
		if got := decodetest.Outcome(registered(text, table, decode.Options{Base64: asBase64}), r); got != want {
			t.Errorf("base64 %t: got %s, want %s", asBase64, got, want)
		}
	}
}

func TestGlueHeaderWithImportedFiles(t *testing.T) {
	const text = `syntax = "proto3"; package p; import "m.proto"; message B { M m = 1; } message A { message Z {} }
// nyala:file m.proto
syntax = "proto3"; message M { int64 id = 1; }`
	d := must(New(decode.Options{Schema: decodetest.Table("id int64 key; kind string"), Given: decode.Given{Value: text},
		Fields: map[string]string{"id": "m.id"}, Add: map[string]string{"kind": "type"}}))
	for body, want := range map[string]string{"\x02\x0a\x02\x08\x05": "id=5 kind=p.B", "\x00": "!bad_schema Glue", "": "!bad_schema"} {
		if got := decodetest.Outcome(d, decode.Record{Value: []byte("\x03\x000123456789abcdef" + body)}); !decodetest.Matches(got, want) {
			t.Errorf("%q: got %s, want %s", body, got, want)
		}
	}
}
