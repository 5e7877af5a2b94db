package decode

import (
	"encoding/hex"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestEightDigits tries every count of digits before every byte.
func TestEightDigits(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range 9 {
		for after := range 256 {
			if n < 8 && after >= '0' && after <= '9' {
				continue
			}
			var w, want uint64
			for i := range 8 {
				c := uint64(rng.IntN(256))
				if i < n {
					d := rng.Uint64N(10)
					want, c = want*10+d, '0'+d
				} else if i == n {
					c = uint64(after)
				}
				w |= c << (8 * i)
			}
			if v, got := eightDigits(w); got != n || v != want {
				t.Fatalf("%016x: got %d of %d digits, want %d of %d", w, v, got, want, n)
			}
		}
	}
}

// TestHexDigits tries every byte at every position of a UUID.
func TestHexDigits(t *testing.T) {
	for _, text := range []string{"00112233-4455-6677-8899-aabbccddeeff", "FFeeDDccBBaa99887766554433221100"} {
		for at := range len(text) {
			for c := range 256 {
				s := []byte(text)
				s[at] = byte(c)
				want, err := hex.DecodeString(strings.ReplaceAll(string(s), "-", ""))
				good := err == nil && (len(s) == 32 || s[8] == '-' && s[13] == '-' && s[18] == '-' && s[23] == '-')
				var got [16]byte
				if ok := ParseUUID(&got, s); ok != good || ok && string(got[:]) != string(want) {
					t.Fatalf("%q: got %x, %v, want %x, %v", s, got, ok, want, good)
				}
			}
		}
	}
}
func TestFastFloatAgrees(t *testing.T) {
	for _, text := range []string{"0", "-0", "0.5", "123456789012345", "1.23456789012345", "0.000000000000001", "99999.9999999999", "5e3",
		"7.25"} {
		fast, next, ok := FastFloat([]byte(text), 0)
		slow, reason := parseFloat([]byte(text), 64)
		if reason != "" || ok && (next != len(text) || math.Float64bits(fast) != math.Float64bits(slow)) {
			t.Errorf("%s: fast %v %d %v, slow %v %s", text, fast, next, ok, slow, reason)
		}
	}
}
