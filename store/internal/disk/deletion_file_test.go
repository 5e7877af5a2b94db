package disk

import (
	"cmp"
	"testing"

	"nyala/store/internal/manifest"
)

// A run is either rejected, or has as many deletions as the manifest says.
func FuzzDeletionRun(f *testing.F) {
	for _, step := range []uint32{9, 20_000} {
		var w deletionWriter
		for row := uint32(0); row < 50_000; row += step {
			w.add(row, 1+int64(row%100))
		}
		run := w.endRun(nil)[0]
		f.Add(w.buf, run.Chunks, run.Count)
	}
	f.Fuzz(func(t *testing.T, b []byte, chunks, count uint32) {
		run := manifest.Run{Size: int64(len(b)), Chunks: chunks, Count: count}
		entries, err := parseIndex(&run, b[max(0, run.Size-run.IndexBytes()):], 50_000)
		got := uint32(0)
		for _, e := range entries {
			err = cmp.Or(err, e.each(b[e.off:][:e.size()], func(uint32, Timestamp) { got++ }))
		}
		if err == nil && got != count {
			t.Fatalf("got %d deletions, want %d", got, count)
		}
	})
}
