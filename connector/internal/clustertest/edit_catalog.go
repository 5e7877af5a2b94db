package clustertest

// Catalogs as older releases left them.

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"

	"nyala/connector/catalog"
	"nyala/store/vfs"
)

// EditCatalog changes the saved catalog of a stopped node. catalog/doc.go specifies the file.
func (c *Cluster) EditCatalog(id string, edit func(*catalog.Snapshot)) {
	c.T.Helper()
	le, name := binary.LittleEndian, "data/"+id+"/catalog/catalog"
	b, err := vfs.ReadFile(c.Disks[id].Mem, name)
	c.Must(err)
	start := 56 + le.Uint32(b[40:])
	end := start + le.Uint32(b[44:])
	var s catalog.Snapshot
	c.Must(json.Unmarshal(b[start:end], &s))
	edit(&s)
	state, err := json.Marshal(&s)
	c.Must(err)
	b = slices.Concat(b[:start], state, b[end:])
	le.PutUint32(b[44:], uint32(len(state)))
	le.PutUint32(b[12:], crc32.Checksum(b[16:], crc32.MakeTable(crc32.Castagnoli)))
	c.Must(vfs.ReplaceFile(c.Disks[id].Mem, name, b))
}
