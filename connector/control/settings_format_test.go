package control

import (
	"testing"

	"nyala/configs"
	"nyala/ingest/decode"
)

func TestSettingsKeepTheGivenSchemas(t *testing.T) {
	for _, k := range []configs.Connector{
		{Format: configs.FormatJSON},
		{Format: configs.FormatAvro},
		{Format: configs.FormatProtobuf, Add: []configs.Add{{Column: "kind", From: configs.AddType}}},
		{Format: configs.FormatProtobuf, Schema: configs.GivenSchema{Text: "message A {}\n// nyala:file b.proto\n"}},
		{Format: configs.FormatAvro, KeyFormat: "avro"},
		{Format: configs.FormatAvro, Schema: configs.GivenSchema{Text: `{"a"}`}, KeySchema: configs.GivenSchema{Text: `"long"`}},
	} {
		own := settingsOf(k)
		text := own.text()
		if s, err := ParseSettings(text); err != nil ||
			s.Given != (decode.Given{Value: k.Schema.Text, Key: k.KeySchema.Text}) {
			t.Errorf("%s: got %+v, %v", text, s.Given, err)
		}
	}
}
