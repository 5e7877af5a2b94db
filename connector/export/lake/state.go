package lake

// The state that one export leaves for the next, and the file names.

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/lakecommit"
	"nyala/store/rowset"
)

const (
	// The formats of a state. Releases up to 0.6.0 wrote the first two, which have all files in the state itself.
	firstFormat   = 1
	archiveFormat = 2 // with keep_dropped
	pagedFormat   = 3

	stateKey    = "nyala.state"    // snapshot summary key: the name of its state file
	tableKey    = "nyala.table-id" // table property: the id of the source table
	fileScheme  = "file://"
	stateSuffix = "state.json"

	dataDir     = "data/"
	metadataDir = lakecommit.Dir
	hintName    = metadataDir + "version-hint.text"
	claimName   = metadataDir + "nyala-table.txt"
)

var ownPattern = regexp.MustCompile(`^([0-9]{8,})-nyala-[0-9a-f]{16}-` +
	`([0-9]+(-deletes)?\.parquet|([0-9]+-)?(data|deletes|list)\.avro|[0-9]+-(files|retired)\.json\.gz|state\.json)$`)

// locationOf returns the location of a new table. Iceberg requires a scheme, but engines disagree
// on what %, # and ? mean after one. A table's location never changes, with or without a scheme,
// because delete files refer to their data files by it.
func locationOf(p place.Place) string {
	if root := p.URI(""); !configs.IsDirectory(root) || strings.ContainsAny(root, "%#?") {
		return root
	}
	return fileScheme + p.URI("")
}

// isExportOf reports whether t is a copy of the table with that id. If an older release last wrote
// t, its UUID is derived from the id.
func isExportOf(t *iceberg.Table, tableID string) bool {
	return tableID != "" && t.Properties[tableKey] == tableID || t.UUID == iceberg.UUID(tableID, t.Location)
}

// lastSchema returns the version of a table's current schema, or 0 if it has none.
func lastSchema(t *iceberg.Table) int {
	if len(t.Schemas) == 0 {
		return 0
	}
	return t.Schemas[len(t.Schemas)-1].ID
}

// numberIn returns the export number in a file name, or 0 if the name does not match.
func numberIn(pattern *regexp.Regexp, name string) int64 {
	if m := pattern.FindStringSubmatch(name); m != nil {
		if n, err := strconv.ParseInt(m[1], 10, 64); err == nil {
			return n
		}
	}
	return 0
}

// state describes a table as of one export.
type state struct {
	Format    int    `json:"format"`
	Number    int64  `json:"number"`              // of the export, from 1; Iceberg's sequence number
	Timestamp int64  `json:"timestamp"`           // microseconds since 1970; all rows written up to then are included
	Schema    uint32 `json:"schema"`              // schema version
	TextUUID  bool   `json:"text_uuid,omitempty"` // see Options
	Archive   bool   `json:"archive,omitempty"`   // it was written with keep_dropped

	// Tablets has the generations of each tablet, oldest first. pagedFormat stores them in the pages.
	Tablets        map[uint64][]generation `json:"tablets,omitempty"`
	Pages          []string                `json:"pages,omitempty"`
	ManifestSchema uint32                  `json:"manifest_schema,omitempty"` // the schema version of the pages' manifests
	Spec           spec                    `json:"spec,omitzero"`

	// Retired maps each file that later exports do not use to the number of the last export that
	// does. State files are not listed. RetiredLists has further such files.
	Retired      map[string]int64 `json:"retired"`
	RetiredLists []retiredList    `json:"retired_lists,omitempty"`

	pages     []*page // the content of Pages, except for lostPages
	lostPages []string
}

// encode returns the content of the state file.
func (s *state) encode() ([]byte, error) {
	stored := *s
	stored.Tablets = nil
	return json.Marshal(stored)
}

// dateNewFiles sets the id of the snapshot in the files that it adds. The id is known only after the new
// rows are written, because their size decides whether a second snapshot follows.
func (s *state) dateNewFiles(id int64) {
	for _, generations := range s.Tablets {
		for _, g := range generations {
			for i := range g.Files {
				for f := &g.Files[i]; f != nil; f = f.Deletes {
					if f.Number == s.Number {
						f.Timestamp = id
					}
				}
			}
		}
	}
}

// generation holds a tablet's rows that were written after a timestamp and before the next
// generation. Its files are in key order.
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
	Finished  bool                 `json:"finished,omitempty"` // it was written to finish its range
}

func (f *file) dead() int64 {
	if f.Deletes == nil {
		return 0
	}
	return f.Deletes.Rows
}

// totals holds sums over data files.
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

// listed is a file with the information that manifests need. For a delete file, of is its data
// file.
type listed struct {
	file
	of string
}

// withDeletes returns a data file, and its delete file if it has one.
func (f file) withDeletes() []listed {
	if f.Deletes == nil {
		return []listed{{file: f}}
	}
	return []listed{{file: f}, {file: *f.Deletes, of: f.Name}}
}

// used returns the names of the files of which the snapshot consists, except for its own manifests, their
// list and its state file.
func (s *state) used() map[string]bool {
	names := map[string]bool{}
	for name := range s.files() {
		names[name] = true
	}
	for _, p := range s.pages {
		for _, name := range p.names() {
			names[name] = true
		}
	}
	return names
}

// files returns all data files and delete files, by name.
func (s *state) files() map[string]listed {
	all := map[string]listed{}
	for _, generations := range s.Tablets {
		for _, g := range generations {
			for _, f := range g.Files {
				for _, l := range f.withDeletes() {
					all[l.Name] = l
				}
			}
		}
	}
	return all
}

// load reads the last export at a destination. Both results are empty if there is none.
func load(ctx context.Context, p place.Place) (t iceberg.Table, s state, _ error) {
	n, err := lakecommit.Newest(ctx, p)
	if err != nil || n == 0 {
		return t, s, err
	}
	if err := readJSON(ctx, p, lakecommit.Name(n), &t); err != nil {
		return t, s, err
	}
	last := len(t.Snapshots) - 1
	switch {
	case last < 0 || t.Snapshots[last].Sequence != n || t.Snapshots[last].Summary[stateKey] == "":
		return t, s, fmt.Errorf("another program wrote %s: export to a destination that only nyala writes to", p.URI(lakecommit.Name(n)))
	case strings.TrimPrefix(t.Location, fileScheme) != p.URI(""):
		return t, s, fmt.Errorf(
			"%s was written as %s, and Iceberg refers to files by absolute path: use that path, or another destination",
			p.URI(""), t.Location)
	}

	if err := readJSON(ctx, p, t.Snapshots[last].Summary[stateKey], &s); err != nil {
		return t, s, err
	}
	switch s.Format {
	case firstFormat, archiveFormat:
		s.Archive = s.Format == archiveFormat
	case pagedFormat:
		err = s.loadPages(ctx, p)
	default:
		err = fmt.Errorf("%s has format %d, want at most %d: a newer nyala may have written it", p.URI(""), s.Format, pagedFormat)
	}
	return t, s, err
}

func readJSON(ctx context.Context, p place.Place, name string, out any) error {
	text, err := place.Read(ctx, p, name)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, out); err != nil {
		return fmt.Errorf("%s is damaged: restore it, or export to another destination: %w", p.URI(name), err)
	}
	return nil
}
