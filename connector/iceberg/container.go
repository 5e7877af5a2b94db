package iceberg

// Deterministic Avro container files.

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

var (
	//go:embed manifest_entry.avsc
	entryText string
	//go:embed manifest_file.avsc
	listText string

	entrySchema = sync.OnceValue(func() *avro.Schema { return avro.MustParse(entryText) })
	listSchema  = sync.OnceValue(func() *avro.Schema { return avro.MustParse(listText) })
)

// syncMarker separates blocks. Other writers choose it at random.
var syncMarker = [16]byte([]byte("\x9d\x03nyala\xf1\x00iceberg"))

// nullCodec is a block of the header's metadata map. Package ocf omits it, and PyIceberg then
// assumes gzip.
const nullCodec = "\x02\x14avro.codec\x08null"

// container returns a file with n records. header alternates keys and values.
func container(s *avro.Schema, header []string, n int, record func(i int) any) ([]byte, error) {
	options := []ocf.WriterOpt{ocf.WithSyncMarker(syncMarker)}
	for i := 0; i < len(header); i += 2 { // one at a time, because a map is unordered
		options = append(options, ocf.WithMetadata(map[string][]byte{header[i]: []byte(header[i+1])}))
	}
	var out bytes.Buffer
	w, err := ocf.NewWriter(&out, s, options...)
	for i := 0; i < n && err == nil; i++ {
		err = w.Encode(record(i))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("iceberg: %w", err)
	}
	return slices.Insert(out.Bytes(), len("Obj\x01"), []byte(nullCodec)...), nil
}
