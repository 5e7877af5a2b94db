package rowset

import (
	"bytes"
	"testing"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// FuzzPageHeader encodes as parquet-go does, decodes what that encodes, rejects each prefix
// of it, and survives any bytes.
func FuzzPageHeader(f *testing.F) {
	f.Add(int32(0), int32(0), int32(0), false, []byte{0x1c, 0x1c, 0x1c, 0x1c})
	f.Add(int32(1<<30), int32(-7), int32(300), true, []byte{0x18, 0xff, 0xff, 0x7f})
	f.Fuzz(func(t *testing.T, a, b, c int32, compressed bool, other []byte) {
		parsePageHeader(other)
		h := format.PageHeader{
			Type: format.DataPageV2, UncompressedPageSize: a, CompressedPageSize: c, CRC: b,
			DataPageHeaderV2: thrift.New(format.DataPageHeaderV2{NumValues: a, NumNulls: b, NumRows: c, Encoding: format.RLEDictionary,
				DefinitionLevelsByteLength: a, RepetitionLevelsByteLength: b, IsCompressed: thrift.New(compressed),
				Statistics: format.Statistics{NullCount: int64(b), MinValue: other}})}
		text := must(thrift.Marshal(new(thrift.CompactProtocol), &h))
		want := pageHeader{format.DataPageV2, int(a), int(c), uint32(b), format.RLEDictionary, int(a), int(b), int(c), int(a), int(b),
			compressed}
		if got, rest, ok := parsePageHeader(append(text, other...)); !ok || got != want || len(rest) != len(other) {
			t.Fatalf("got %+v (%t) before %d bytes, want %+v before %d", got, ok, len(rest), want, len(other))
		}
		h.DataPageHeaderV2.V.Statistics.MinValue = nil
		if got, theirs := appendDataHeader(nil, &want), must(thrift.Marshal(new(thrift.CompactProtocol), &h)); !bytes.Equal(got, theirs) {
			t.Fatalf("%+v is encoded as %x, want %x", want, got, theirs)
		}
		for n := range text {
			if _, _, ok := parsePageHeader(text[:n]); ok {
				t.Fatalf("%d of %d bytes are accepted", n, len(text))
			}
		}
	})
}
