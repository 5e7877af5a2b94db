package clustertest

// Catalogs as older releases left them.

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/offsets"
	"nyala/store/vfs"
)

// EditCatalog changes the saved catalog of a stopped node.
func (c *Cluster) EditCatalog(id string, edit func(*catalog.Snapshot)) {
	c.T.Helper()
	c.editCatalogFile(id, func(s *catalog.Snapshot, _ *offsets.Checkpoints) { edit(s) })
}

// SetFormat8 removes from the saved catalog of a stopped node what release 0.5.0 did not record about
// logs and duties. The node raises the format when it starts.
func (c *Cluster) SetFormat8(id string) {
	c.T.Helper()
	c.editCatalogFile(id, func(s *catalog.Snapshot, checkpoints *offsets.Checkpoints) {
		s.Format = 8
		s.Duties, s.KafkaReports = nil, nil
		for _, t := range s.Tables {
			t.Generations = nil
		}
		for _, k := range s.Connectors {
			k.Kafka = ""
		}

		var unmarked offsets.Checkpoints
		for source, next := range checkpoints.All() {
			begun, _ := checkpoints.Begun(source)
			unmarked.CreateIfAbsent(source, begun)
			unmarked.Raise(source, next)
		}
		*checkpoints = unmarked
	})
}

// MoveCheckpoints sets all checkpoints of a stopped node's catalog to an offset, as if it had crashed
// before it could raise them, or had read further.
func (c *Cluster) MoveCheckpoints(id string, next int64) {
	c.T.Helper()
	c.editCatalogFile(id, func(_ *catalog.Snapshot, checkpoints *offsets.Checkpoints) {
		for source, checkpoint := range checkpoints.Clone().All() {
			if next < checkpoint {
				checkpoints.Lower(source, next)
			} else {
				checkpoints.Raise(source, next)
			}
		}
	})
}

// OlderDecoder changes the connectors of a catalog as if an older version of the decoder had read them.
func OlderDecoder(s *catalog.Snapshot, version int) {
	for _, k := range s.Connectors {
		for i, v := range k.Versions {
			k.Versions[i].Settings = strings.Replace(v.Settings, fmt.Sprint(`"rules":`, catalog.DecoderVersion), fmt.Sprint(`"rules":`, version), 1)
		}
	}
}

// editCatalogFile rewrites the file that catalog/doc.go specifies.
func (c *Cluster) editCatalogFile(id string, edit func(*catalog.Snapshot, *offsets.Checkpoints)) {
	c.T.Helper()
	le, name := binary.LittleEndian, "data/"+id+"/catalog/catalog"
	b, err := vfs.ReadFile(c.Disks[id].Mem, name)
	c.Must(err)
	start := 56 + le.Uint32(b[40:])
	end := start + le.Uint32(b[44:])

	var s catalog.Snapshot
	c.Must(json.Unmarshal(b[start:end], &s))
	checkpoints, err := offsets.ParseCheckpoints(b[end:])
	c.Must(err)
	edit(&s, checkpoints)

	state, err := json.Marshal(&s)
	c.Must(err)
	encoded := checkpoints.AppendTo(nil)
	b = slices.Concat(b[:start], state, encoded)
	le.PutUint32(b[44:], uint32(len(state)))
	le.PutUint32(b[48:], uint32(len(encoded)))
	le.PutUint32(b[12:], crc32.Checksum(b[16:], crc32.MakeTable(crc32.Castagnoli)))
	c.Must(vfs.ReplaceFile(c.Disks[id].Mem, name, b))
}
