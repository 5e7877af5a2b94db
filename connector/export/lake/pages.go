package lake

// Pages, which divide an export's files so that a snapshot describes only those that have changed.

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/connector/export/place"
	"nyala/connector/iceberg"
)

const (
	// pageFilesMax bounds what a change to an old file makes an export write again. Smaller pages would
	// slow down DuckDB, which reads all manifests in each query.
	pageFilesMax = 128
	// pageFilesSmall is the size up to which a page always joins the new files of a snapshot.
	pageFilesSmall = 16

	readsAtOnce = 8
)

// page is some data files, with their manifests and their part of the state. It is immutable. A snapshot
// keeps the pages of its parent whose files have not changed, and adds pages for all other files.
//
// A page for each range would be simpler. But a table would then have a manifest for each day, and a
// late row would rewrite the description of all files of its range.
type page struct {
	name      string
	Manifests map[string]iceberg.ListedManifest `json:"manifests"` // by name: of the data files, and of their delete files
	Files     []pagedFile                       `json:"files"`
}

// pagedFile is a data file and its place in the state.
type pagedFile struct {
	Tablet uint64 `json:"tablet"`
	After  int64  `json:"after"` // of its generation
	Index  int    `json:"index"` // in its generation
	file
}

// sameAs reports whether f and other are one file, in one place and with the same deleted rows.
func (f pagedFile) sameAs(other pagedFile) bool {
	samePlace := f.Tablet == other.Tablet && f.After == other.After && f.Index == other.Index
	return samePlace && f.Name == other.Name && f.dead() == other.dead()
}

// compare orders files by tablet, and so mostly by range, and then as their tablet lists them.
func (f pagedFile) compare(other pagedFile) int {
	return cmp.Or(cmp.Compare(f.Tablet, other.Tablet), cmp.Compare(f.After, other.After), cmp.Compare(f.Index, other.Index))
}

// names returns the files in metadata/ of which the page consists.
func (p *page) names() []string { return append(slices.Collect(maps.Keys(p.Manifests)), p.name) }

// loadPages reads the pages that s names, and sets its tablets. A page that is missing or damaged is
// added to s.lostPages.
func (s *state) loadPages(ctx context.Context, from place.Place) error {
	pages := make([]*page, len(s.Pages))
	var readers errgroup.Group
	readers.SetLimit(readsAtOnce)
	for i, name := range s.Pages {
		readers.Go(func() error {
			p := &page{name: name}
			found, err := readCompressed(ctx, from, name, p)
			if found {
				pages[i] = p
			}
			return err
		})
	}
	if err := readers.Wait(); err != nil {
		return err
	}

	var files []pagedFile
	for i, p := range pages {
		if p == nil {
			s.lostPages = append(s.lostPages, s.Pages[i])
			continue
		}
		s.pages = append(s.pages, p)
		files = append(files, p.Files...)
	}

	slices.SortFunc(files, pagedFile.compare)
	s.Tablets = map[uint64][]generation{}
	for _, f := range files {
		generations := s.Tablets[f.Tablet]
		if len(generations) == 0 || generations[len(generations)-1].After != f.After {
			generations = append(generations, generation{After: f.After})
		}
		last := &generations[len(generations)-1]
		last.Files = append(last.Files, f.file)
		s.Tablets[f.Tablet] = generations
	}
	return nil
}

// pagedFiles returns the data files by name.
func (s *state) pagedFiles() map[string]pagedFile {
	all := map[string]pagedFile{}
	for id, generations := range s.Tablets {
		for _, g := range generations {
			for i, f := range g.Files {
				all[f.Name] = pagedFile{Tablet: id, After: g.After, Index: i, file: f}
			}
		}
	}
	return all
}

// paginate divides files into some of the old pages, which stay as they are, and new pages.
//
// The files that no old page has are likely to change again soon, so they get a page of their own. That
// page takes in the pages that are no larger than itself, which keeps their number low.
func paginate(files map[string]pagedFile, old []*page, isUsable func(*page) bool) (kept []*page, added [][]pagedFile) {
	type remainder struct {
		of    *page
		files []pagedFile
	}
	fresh := maps.Clone(files)
	var remainders []remainder
	for _, p := range old {
		r := remainder{of: p}
		for _, f := range p.Files {
			if f.sameAs(files[f.Name]) {
				r.files = append(r.files, f)
				delete(fresh, f.Name)
			}
		}
		remainders = append(remainders, r)
	}
	slices.SortStableFunc(remainders, func(a, b remainder) int { return cmp.Compare(len(a.files), len(b.files)) })

	newest := slices.Collect(maps.Values(fresh))
	for _, r := range remainders {
		isSmall := len(r.files) <= max(pageFilesSmall, len(newest))
		switch {
		case len(r.files) == 0:
		case len(newest) > 0 && isSmall && len(newest)+len(r.files) <= pageFilesMax:
			newest = append(newest, r.files...)
		case len(r.files) == len(r.of.Files) && isUsable(r.of):
			kept = append(kept, r.of)
		default:
			added = append(added, r.files)
		}
	}

	slices.SortFunc(newest, pagedFile.compare)
	return kept, slices.AppendSeq(added, slices.Chunk(newest, pageFilesMax))
}

// writePages sets the pages of a.next, which follows before, and retires those that it does not keep.
func (a *attempt) writePages(ctx context.Context, before *state, s iceberg.Snapshot) error {
	// A manifest has the schema and the partition spec, and bounds in the types of that schema.
	sameLayout := before.ManifestSchema == a.next.ManifestSchema && before.Spec == a.next.Spec
	isUsable := func(p *page) bool { return sameLayout && !a.lostManifests[p.name] }

	kept, added := paginate(a.next.pagedFiles(), before.pages, isUsable)
	a.next.pages = kept
	for _, p := range before.pages {
		if !slices.Contains(a.next.pages, p) {
			a.next.retire(before.Number, p.names()...)
		}
	}

	for _, files := range added {
		p, err := a.writePage(ctx, s, files)
		if err != nil {
			return err
		}
		a.next.pages = append(a.next.pages, p)
	}
	for _, p := range a.next.pages {
		a.next.Pages = append(a.next.Pages, p.name)
	}
	return nil
}

func (a *attempt) writePage(ctx context.Context, s iceberg.Snapshot, files []pagedFile) (*page, error) {
	bySpec := map[iceberg.Days][]iceberg.File{}
	for _, f := range files {
		days, day := a.partitionOf(f.file)
		for _, listed := range f.withDeletes() {
			e := a.entry(listed)
			e.Day = day
			bySpec[days] = append(bySpec[days], e)
		}
	}

	// A manifest has the files of only one spec.
	p := &page{name: a.newName(metadataDir) + "-files.json.gz", Files: files, Manifests: map[string]iceberg.ListedManifest{}}
	for _, days := range slices.Compact([]iceberg.Days{a.table.Days, {}}) {
		written, err := a.writeManifests(ctx, a.newName(metadataDir)+"-", s, days, bySpec[days])
		if err != nil {
			return nil, err
		}
		maps.Copy(p.Manifests, written)
	}
	return p, a.putCompressed(ctx, p.name, p)
}

// putCompressed writes a part of the state.
func (a *attempt) putCompressed(ctx context.Context, name string, part any) error {
	var body bytes.Buffer
	w := gzip.NewWriter(&body)
	if err := errors.Join(json.NewEncoder(w).Encode(part), w.Close()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return a.put(ctx, name, body.Bytes())
}

// readCompressed reads a part of the state. It returns false if the file is missing or damaged.
func readCompressed(ctx context.Context, from place.Place, name string, part any) (found bool, _ error) {
	body, err := place.Read(ctx, from, name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}

	r, err := gzip.NewReader(bytes.NewReader(body))
	if err == nil {
		body, err = io.ReadAll(r) // only the end of the stream verifies the checksum
	}
	return err == nil && json.Unmarshal(body, part) == nil, nil
}
