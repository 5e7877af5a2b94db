package vault

// The free space of a destination.

import (
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/store"
)

// Size returns the sum of the sizes of objects.
func Size(objects []store.Object) (bytes int64) {
	for _, o := range objects {
		bytes += o.Size
	}
	return bytes
}

// Lacks returns the size of those objects that the vault does not have.
func (l *Lease) Lacks(objects []store.Object) (bytes int64) {
	seen := map[string]bool{}
	for _, o := range objects {
		if _, has := l.stored.Load(o.Hash); !has && l.sizes[o.Hash] != o.Size && !seen[o.Hash] {
			bytes, seen[o.Hash] = bytes+o.Size, true
		}
	}
	return bytes
}

// Listed returns the size of the objects that the vault had when it was locked.
func (l *Lease) Listed() (bytes int64) {
	for _, size := range l.sizes {
		bytes += size
	}
	return bytes
}

// CheckSpace returns an error if the vault is a directory without space for more bytes.
func (v *Vault) CheckSpace(bytes int64) error {
	disk := diskspace.Disk{Name: "the disk of " + v.URI(""), Space: place.Space(v.Place)}
	return disk.Check("the backup", bytes, "free up space, or use another destination")
}
