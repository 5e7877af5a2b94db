package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// A node writes full manifests while it may still be rolled back to a release that rejects deltas.
func TestManifestOfAnOlderCluster(t *testing.T) {
	for _, known := range []bool{false, true} {
		mem := vfs.NewMem()
		s := newSingle(t, mem)
		s.manager.options.Changes = func() bool { return known }
		for i := range int64(5) {
			s.apply(pairs(batch.Upsert, 1, i), 0)
			s.flush(0)
		}
		m, err := manifest.Read(mem, "d/3")
		if err != nil || m.Durable.Index != s.Durable().Index {
			t.Fatalf("changes known: %v: got %s %v", known, m, err)
		}

		// An older release takes the newest record for a full manifest.
		const magic, headerBytes = "NYMANIF1", 24
		data, _ := vfs.ReadFile(mem, "d/3/manifest")
		_, err = manifest.Parse(data[bytes.LastIndex(data, []byte(magic))+headerBytes:])
		if isDelta := strings.Contains(fmt.Sprint(err), "version 100, want at most 7"); isDelta != known {
			t.Errorf("changes known: %v: as a full manifest, the newest record fails with %v", known, err)
		}
	}
}
