package iceberg

import (
	"testing"

	"github.com/cespare/xxhash/v2"

	"nyala/store/rowset"
)

// TestDeleteFilesKeepTheirBytes matters during an upgrade, when a node regenerates a file that another
// release has named.
func TestDeleteFilesKeepTheirBytes(t *testing.T) {
	for count, want := range map[int]uint64{1: 0xa723c5c406a64c5f, 5000: 0x98efb210d7ff3e39, 500_001: 0x146d1720813d9168} {
		rows := make([]uint32, count)
		for i := range rows {
			rows[i] = uint32(7*i + i%5)
		}
		body, err := PositionDeletesBy(&rowset.Encoder{}, "s3://bucket/data.parquet", rows)
		if got := xxhash.Sum64(body); got != want || err != nil {
			t.Errorf("%d rows: got the hash %#x, want %#x: %v", count, got, want, err)
		}
	}
}
