package coldcrc

// The checksum, and the loads that precede each of its steps.

import "hash/crc32"

const (
	line = 64
	page = 4096
	step = 8 * page
)

// Update returns the same as crc32.Update.
func Update(crc uint32, table *crc32.Table, b []byte) uint32 {
	for ; len(b) >= step; b = b[step:] {
		load((*[step]byte)(b))
		crc = crc32.Update(crc, table, b[:step])
	}
	return crc32.Update(crc, table, b)
}

// load reads a byte of each cache line. If it were inlined, the compiler would remove the reads.
//
//go:noinline
func load(b *[step]byte) (sum byte) {
	for i := 0; i < page; i += line {
		sum ^= b[i] ^ b[i+page] ^ b[i+2*page] ^ b[i+3*page] ^ b[i+4*page] ^ b[i+5*page] ^ b[i+6*page] ^ b[i+7*page]
	}
	return sum
}
