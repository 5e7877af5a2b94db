package uncleared

import (
	"testing"
	"unsafe"
)

func TestBytesAreAlignedAndSeparate(t *testing.T) {
	for _, n := range []int{1, 7, smallBytes - 1, smallBytes, smallBytes + 3, 33_333, 1<<20 + 1} {
		a, b := Bytes(n), Bytes(n)
		for i := range n {
			a[i], b[i] = 1, 2
		}
		if address := uintptr(unsafe.Pointer(&a[0])); len(a) != n || address%8 != 0 || a[0] != 1 || a[n-1] != 1 {
			t.Errorf("got %d bytes at %x that start with %d, want %d aligned ones that start with 1", len(a), address, a[0], n)
		}
	}
}
