package coldcrc

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestUpdateEqualsTheStandardLibrary(t *testing.T) {
	table, data := crc32.MakeTable(crc32.Castagnoli), make([]byte, 3*step)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it cannot fail
	for _, n := range []int{0, 1, step - 1, step, step + 1, 3*step - 1, 3 * step} {
		b := data[len(data)-n:]
		if got, want := Update(7, table, b), crc32.Update(7, table, b); got != want {
			t.Errorf("%d bytes: got %08x, want %08x", n, got, want)
		}
	}
}
