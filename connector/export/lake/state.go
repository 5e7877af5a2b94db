package lake

// What one export leaves for the next, and the names of files.

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/store/rowset"
)

const (
	stateFormat = 1
	stateKey    = "nyala.state"    // of a snapshot's summary: the name of its state
	tableKey    = "nyala.table-id" // of the table's properties: which table it is a copy of
	fileScheme  = "file://"
	stateSuffix = "state.json"

	dataDir     = "data/"
	metadataDir = "metadata/"
	hintName    = metadataDir + "version-hint.text"
	claimName   = metadataDir + "nyala-table.txt"
)

var (
	versionPattern = regexp.MustCompile(`^v([1-9][0-9]*)\.metadata\.json$`)
	ownPattern     = regexp.MustCompile(`^([0-9]{8,})-nyala-[0-9a-f]{16}-([0-9]+(-deletes)?\.parquet|(data|deletes|list)\.avro|state\.json)$`)
)

func versionName(n int64) string { return fmt.Sprintf("%sv%d.metadata.json", metadataDir, n) }

// locationOf returns the location of a new table. Iceberg requires a scheme, but engines disagree on
// what %, # and ? mean after one. A table keeps its location for life, with or without a scheme:
// delete files name their data files by it.
func locationOf(p place.Place) string {
	if root := p.URI(""); place.IsS3(root) || strings.ContainsAny(root, "%#?") {
		return root
	}
	return fileScheme + p.URI("")
}

// isExportOf reports whether t is a copy of the table with that id. A table that an older release
// wrote last has the id in its UUID.
func isExportOf(t *iceberg.Table, tableID string) bool {
	return tableID != "" && t.Properties[tableKey] == tableID || t.UUID == iceberg.UUID(tableID, t.Location)
}

// lastSchema returns the version of a table's current columns, 0 if it has none.
func lastSchema(t *iceberg.Table) int {
	if len(t.Schemas) == 0 {
		return 0
	}
	return t.Schemas[len(t.Schemas)-1].ID
}

// numberIn returns the number of the export in a name, 0 if the name does not match.
func numberIn(pattern *regexp.Regexp, name string) int64 {
	if m := pattern.FindStringSubmatch(name); m != nil {
		if n, err := strconv.ParseInt(m[1], 10, 64); err == nil {
			return n
		}
	}
	return 0
}

// state is a table as one export has it.
type state struct {
	Format    int                     `json:"format"`
	Number    int64                   `json:"number"`    // of the export, from 1; Iceberg's sequence number
	Timestamp int64                   `json:"timestamp"` // in microseconds since 1970: all rows written until then are in
	Schema    uint32                  `json:"schema"`    // its version
	Tablets   map[uint64][]generation `json:"tablets"`   // the oldest first
	// Retired has the files, other than states, that later exports do not use, with the number of the
	// last one that does.
	Retired map[string]int64 `json:"retired"`
}

// generation is the rows of a tablet that were written after a time, until the next generation. Its
// files follow each other in key order.
type generation struct {
	After int64  `json:"after"`
	Files []file `json:"files"`
}

// file is a data file or a delete file.
type file struct {
	Name      string               `json:"name"`
	Bytes     int64                `json:"bytes"`
	Rows      int64                `json:"rows"`
	Number    int64                `json:"number"`    // of the export that wrote it
	Timestamp int64                `json:"timestamp"` // the id of that export's snapshot
	Stats     []rowset.ColumnStats `json:"stats,omitempty"`
	Deletes   *file                `json:"deletes,omitempty"`
}

func (f *file) dead() int64 {
	if f.Deletes == nil {
		return 0
	}
	return f.Deletes.Rows
}

// totals sums up data files.
type totals struct{ files, bytes, rows, dead int64 }

func (t totals) alive() int64 { return t.rows - t.dead }

func (t totals) with(generations ...generation) totals {
	for _, g := range generations {
		for _, f := range g.Files {
			t = totals{t.files + 1, t.bytes + f.Bytes, t.rows + f.Rows, t.dead + f.dead()}
		}
	}
	return t
}

func sum(generations ...generation) totals { return totals{}.with(generations...) }

func (s *state) totals() (t totals) {
	for _, generations := range s.Tablets {
		t = t.with(generations...)
	}
	return t
}

// listed is a file as manifests need it. of is the data file of a delete file.
type listed struct {
	file
	of string
}

// files returns all data files and delete files, by name.
func (s *state) files() map[string]listed {
	all := map[string]listed{}
	for _, generations := range s.Tablets {
		for _, g := range generations {
			for _, f := range g.Files {
				if all[f.Name] = (listed{file: f}); f.Deletes != nil {
					all[f.Deletes.Name] = listed{*f.Deletes, f.Name}
				}
			}
		}
	}
	return all
}

// newest returns the number of the last export in a place; 0: there is none.
func newest(ctx context.Context, p place.Place) (n int64, _ error) {
	names, err := p.List(ctx, metadataDir)
	for _, name := range names {
		n = max(n, numberIn(versionPattern, name))
	}
	return n, err
}

// load reads the last export of a place. Both results are empty if there is none.
func load(ctx context.Context, p place.Place) (t iceberg.Table, s state, _ error) {
	n, err := newest(ctx, p)
	if err != nil || n == 0 {
		return t, s, err
	}
	if err := readJSON(ctx, p, versionName(n), &t); err != nil {
		return t, s, err
	}
	last := len(t.Snapshots) - 1
	switch {
	case last < 0 || t.Snapshots[last].Sequence != n || t.Snapshots[last].Summary[stateKey] == "":
		return t, s, fmt.Errorf("another program wrote %s: export to a place that only nyala writes", p.URI(versionName(n)))
	case strings.TrimPrefix(t.Location, fileScheme) != p.URI(""):
		return t, s, fmt.Errorf("%s was written as %s, and Iceberg names files by their whole path: use that path, or an empty place", p.URI(""), t.Location)
	}
	err = readJSON(ctx, p, t.Snapshots[last].Summary[stateKey], &s)
	if err == nil && s.Format != stateFormat {
		err = fmt.Errorf("%s has format %d, want %d: did a newer nyala write it?", p.URI(""), s.Format, stateFormat)
	}
	return t, s, err
}

func readJSON(ctx context.Context, p place.Place, name string, out any) error {
	text, err := place.Read(ctx, p, name)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, out); err != nil {
		return fmt.Errorf("%s is damaged: restore it, or export to an empty place: %w", p.URI(name), err)
	}
	return nil
}
