package connector

// Checks and prints the files of a stopped node.

import (
	"io"

	"nyala/connector/internal/node"
	"nyala/store/vfs"
)

// Identity names the owner of a data directory. It is written once, before any other file, and
// never changes.
type Identity struct {
	Format      int    `json:"format"`
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	Incarnation string `json:"incarnation"` // 8 hex digits
	Checksum    string `json:"checksum"`    // CRC32C of the other fields, 8 hex digits
}

// DataReport is the result of CheckData.
type DataReport struct {
	Identity Identity
	Tablets  int
	Problems []string // each names a file and position; empty if the directory is intact
}

// CheckData reads all of a stopped node's data directory: every log record, the catalog, and every
// tablet file. It changes nothing, and holds the directory's lock so that it never reports on a
// running node. An error means that the directory could not be checked at all.
func CheckData(fsys vfs.FS, dir string) (*DataReport, error) {
	r, err := node.CheckData(fsys, dir)
	if r == nil {
		return nil, err
	}
	return &DataReport{Identity: Identity(r.Identity), Tablets: r.Tablets, Problems: r.Problems}, err
}

// DumpLog prints a node's log, given its data directory or the log's own directory.
func DumpLog(fsys vfs.FS, dir string, w io.Writer) error { return node.DumpLog(fsys, dir, w) }

// DumpManifest prints the manifests at name, which is a tablet's directory or manifest, the
// catalog's directory or file, or an entire data directory.
func DumpManifest(fsys vfs.FS, name string, w io.Writer) error {
	return node.DumpManifest(fsys, name, w)
}
