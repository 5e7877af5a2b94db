package protobuf

import (
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

const flowSchema = `syntax = "proto3"; message Flow { uint32 kind = 1; uint64 seen = 2; string name = 3; uint32 sequence = 4;
	bytes source = 6; uint64 size = 9; }`

const flowTable = "kind int64 key; seen int64; sequence int64; size int64"

func flows(prefixed bool) *Decoder {
	return must(New(decode.Options{Schema: decodetest.Table(flowTable),
		Given: decode.Given{Value: flowSchema, LengthPrefixed: prefixed}}))
}

func TestLengthPrefix(t *testing.T) {
	const (
		flow = "\x08\x01\x48\x05"
		// The length of each is the tag of a field, so they are also valid bare messages.
		binaryName = "\x1a" + "\x08\x10\x10\x01\x1a\x03hos\x32\x0chost-one.exa\x48\xea\x22"
		flawless   = "\x08" + "\x08\x10\x20\x20\x80\x01\x48\x05"
	)
	for _, c := range []struct {
		prefixed    bool
		value, want string
	}{
		{true, "\x04" + flow, "kind=1 seen=0 sequence=0 size=5"},
		{true, "\x00", "kind=0 seen=0 sequence=0 size=0"},
		{true, flow, "!bad_syntax remove length_prefixed"},
		{true, "\x04" + flow + "\x04" + flow, `!bad_syntax rows: "."`},
		{false, "\x04" + flow, "!bad_syntax set length_prefixed"},
		{false, "\x04" + flow + "\x04" + flow, "!bad_syntax set length_prefixed"},
		{false, binaryName, "!bad_syntax set length_prefixed"},
		{false, flawless, "kind=8 seen=32 sequence=128 size=5"},
		{false, "", "kind=0 seen=0 sequence=0 size=0"},
	} {
		if got := decodetest.Outcome(flows(c.prefixed), decode.Record{Value: []byte(c.value)}); !decodetest.Matches(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// randomFlow has some of the fields of flowSchema and, if newer is set, of a later version.
func randomFlow(random *rand.Rand, newer bool) []byte {
	b := []byte{}
	for n := protowire.Number(1); n <= 12; n++ {
		switch known := n <= 4 || n == 6 || n == 9; {
		case random.IntN(3) == 0 || !known && !newer:
		case n == 3 || n == 6:
			b = protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), "host-one.example"[:1+random.IntN(16)])
		default:
			b = protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), 1+random.Uint64N(1<<(1+random.IntN(24))))
		}
	}
	return b
}

func TestLengthPrefixIsToldFromChance(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	random, d := rand.New(rand.NewPCG(1, 2)), flows(false)
	unchecked := registered(flowSchema, flowTable, decode.Options{}) // a record with a schema id is never checked for a length
	outcome := func(d *Decoder, value []byte) string { return decodetest.Outcome(d, decode.Record{Value: value}) }
	asBare := func(value []byte) string { return outcome(unchecked, append([]byte(prefix+"\x00"), value...)) }
	lookalikes, misread := 0, 0
	for i := range 40_000 {
		bare := randomFlow(random, i%2 == 0)
		want, prefixed := asBare(bare), protowire.AppendBytes(nil, bare)
		if got := outcome(d, bare); got != want {
			t.Errorf("the bare message %x: got %s, want %s", bare, got, want)
		}
		if len(bare) > 0 && int(bare[0]) == len(bare)-1 {
			lookalikes++
		}
		if got := outcome(d, prefixed); got != want && !strings.Contains(got, "length_prefixed") && len(bare) > 0 {
			t.Errorf("the prefixed message %x: got %s, want %s", prefixed, got, want)
		}
		if got := asBare(prefixed); got != want && got[0] != '!' {
			misread++
		}
	}
	t.Log(lookalikes, misread)
	if lookalikes < 100 || misread < 20 {
		t.Errorf("only %d bare messages start with their length, and only %d prefixed ones would be misread", lookalikes, misread)
	}
}
