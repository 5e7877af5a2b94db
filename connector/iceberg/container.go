package iceberg

// The deterministic Avro container of manifests and their lists.

import (
	"bytes"
	"compress/flate"
	"fmt"
	"slices"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// codec is the compression of a container. A live table has none, because all nodes must produce the same
// bytes, whichever version of Go has built them.
type codec int

const (
	uncompressed codec = iota
	deflated
)

// syncMarker separates blocks. Other writers choose it at random.
var syncMarker = [16]byte([]byte("\x9d\x03nyala\xf1\x00iceberg"))

// nullCodec is a block of the header's metadata map. Package ocf omits it, and PyIceberg then
// assumes gzip.
const nullCodec = "\x02\x14avro.codec\x08null"

// container returns a file with n records. header alternates keys and values.
func container(s *avro.Schema, compression codec, header []string, n int, record func(i int) any) ([]byte, error) {
	options := []ocf.WriterOpt{ocf.WithSyncMarker(syncMarker)}
	if compression == deflated {
		options = append(options, ocf.WithCodec(ocf.DeflateCodec(flate.DefaultCompression)))
	}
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

	if compression == deflated {
		return out.Bytes(), nil
	}
	return slices.Insert(out.Bytes(), len("Obj\x01"), []byte(nullCodec)...), nil
}
