package folders

// Purges, which also reach the folders that can no longer be written from the table.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Selection selects the rows of a purge. The table has deleted them already, or dropped their range.
type Selection struct {
	Columns []schema.Column             // those that Rows needs
	Rows    func(*batch.Batch) []uint64 // returns a bitmap of the selected rows
	// ByValue means that an earlier version of a selected row may not match, and must be erased too.
	ByValue bool
}

// Purge removes the selected rows from all folders. outOfReach describes the folders that may still have
// such rows, and from which no repetition would remove them.
//
// It first rewrites the folders that have changed, which also erases the earlier versions of rows. It
// then filters the files of the folders that differ from the table.
func Purge(ctx context.Context, o Options, selected *Selection) (_ *Result, outOfReach []string, _ error) {
	r, err := runRounds(ctx, o, selected)
	if err != nil {
		return nil, nil, err
	}

	// A stalled writer could still add a file to such a folder.
	for _, f := range r.index.Folders {
		if f.Writing && !r.isSealed(f) {
			return nil, nil, errors.Join(r.rejection(),
				fmt.Errorf("%s is partly written, and the table is not complete enough to finish it", r.calendar.folderOf(f.span)))
		}
	}

	outOfReach, err = r.filterFolders(ctx, r.differsFromTable)
	if err != nil {
		return nil, nil, err
	}
	return r.result(), outOfReach, nil
}

// PurgeFormer is Purge for an export that the definition no longer has. It only filters files, and so
// needs only the table in o.Export.
func PurgeFormer(ctx context.Context, o Options, selected *Selection) (outOfReach []string, _ error) {
	r := &round{run: newRun(ctx, o, selected)}
	if err := r.load(ctx); err != nil {
		return nil, err
	}
	if r.index == nil {
		return nil, errors.New("the destination has no export")
	}
	if err := r.checkSource(); err != nil {
		return nil, err
	}

	// The table may have changed any row that it had when the export ended.
	for _, f := range r.index.Folders {
		if f.End > r.index.KeptFrom {
			f.Lacks = max(f.Lacks, 1)
			f.noteChange(r.snapshot.Timestamp)
		}
		if f.Writing {
			f.abandonWrite(r.snapshot.Timestamp)
		}
	}
	return r.filterFolders(ctx, func(*folder) bool { return true })
}

// abandonWrite ends a write that cannot be completed from the table. The files that exist are replaced
// with themselves instead, which fences their writer, and makes the marker describe them.
func (f *folder) abandonWrite(at int64) {
	f.Writing = false
	f.Filtering = true
	f.Outdated = true
	f.noteChange(at)
}

// differsFromTable reports whether a folder may have rows that the table has not.
func (r *round) differsFromTable(f *folder) bool {
	if !r.index.hasPeriods() {
		return !r.written[f.Start]
	}
	return f.Changed != 0 || f.Start < r.index.KeptFrom
}

// canFilter reports whether filtering a folder's files removes all that the purge must erase.
func (r *round) canFilter(f *folder) bool {
	// The changes around a rebuild are not counted, and a folder that the table has dropped has none.
	isStale := f.Lacks > 0 || (f.Outdated && f.End > r.index.KeptFrom)
	mayHaveEarlierVersions := r.purge.ByValue && (isStale || !r.index.hasPeriods())
	return !mayHaveEarlierVersions && r.searchedColumns(f) != nil
}

// searchedColumns returns the columns of a folder that the purge tests, or nil if it lacks one.
func (r *round) searchedColumns(f *folder) []schema.Column {
	return r.index.Layouts[f.Layout].findColumns(r.purge.Columns, r.snapshot)
}

// filterFolders removes the selected rows from the files of some folders.
func (r *round) filterFolders(ctx context.Context, mayHaveRows func(*folder) bool) (outOfReach []string, _ error) {
	var unreadable, partial, shared []*folder
	selected := map[int64][]int{} // the files with such rows, by folder

	r.meter.Step("searching the folders")
	for _, f := range slices.SortedFunc(maps.Values(r.index.Folders), compareFolders) {
		if !mayHaveRows(f) {
			continue
		}
		found, err := r.inspect(ctx, f.span)
		if err != nil {
			return nil, err
		}
		if found.foreign != "" {
			shared = append(shared, f)
		}
		if len(found.files) == 0 { // its owner has removed it
			continue
		}

		if r.searchedColumns(f) == nil {
			unreadable = append(unreadable, f)
			continue
		}
		if !r.canFilter(f) {
			partial = append(partial, f)
		}
		if selected[f.Start], err = r.filesWithSelectedRows(ctx, f, found); err != nil {
			return nil, err
		}
	}

	if err := r.filterFiles(ctx, selected); err != nil {
		return nil, err
	}
	if len(shared) > 0 {
		outOfReach = append(outOfReach, "the files of another program in "+r.nameFolders(shared))
	}
	if len(unreadable) > 0 {
		outOfReach = append(outOfReach, r.nameFolders(unreadable)+", because the files lack a column of the condition")
	}
	if len(partial) > 0 {
		outOfReach = append(outOfReach, "earlier versions of the rows that do not match the condition, in "+r.nameFolders(partial)+
			": purge by key to remove those too")
	}
	return outOfReach, nil
}

// nameFolders describes folders that are in order.
func (r *round) nameFolders(list []*folder) string {
	first, last := r.calendar.folderOf(list[0].span), r.calendar.folderOf(list[len(list)-1].span)
	if len(list) == 1 {
		return "the folder " + r.Place.URI(first)
	}
	return fmt.Sprintf("%d folders of %s, from %s to %s", len(list), strings.TrimSuffix(r.Place.URI(""), "/"), first, last)
}

func (r *round) filesWithSelectedRows(ctx context.Context, f *folder, found content) (numbers []int, _ error) {
	for number := range f.fileCount() {
		if !found.files[r.fileName(number)] {
			continue
		}
		rows, err := r.selectedRows(ctx, f, number)
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			numbers = append(numbers, number)
		}
	}
	return numbers, nil
}

// selectedRows returns the positions of the selected rows in a file, in order.
func (r *round) selectedRows(ctx context.Context, f *folder, number int) (positions []int64, _ error) {
	if err := r.checkLayoutOf(ctx, f, number); err != nil {
		return nil, err
	}

	var read int64
	err := r.readFile(ctx, f, number, r.searchedColumns(f), func(b *batch.Batch) error {
		for i, c := range r.purge.Columns {
			b.Columns[i].ID = c.ID
		}

		bitmap := r.purge.Rows(b)
		for row := range b.Rows {
			if bitmap[row/64]>>(row%64)&1 != 0 {
				positions = append(positions, read+int64(row))
			}
		}
		read += int64(b.Rows)
		return nil
	})
	return positions, err
}

// filterFiles replaces some files, by folder, with those of their rows that the purge does not select. It
// also completes the folders that another writer has begun to filter.
func (r *round) filterFiles(ctx context.Context, selected map[int64][]int) error {
	var list []*folder
	wasBegun := map[int64]bool{}
	for _, f := range r.index.Folders {
		if f.Filtering || len(selected[f.Start]) > 0 {
			list = append(list, f)
			wasBegun[f.Start] = f.Filtering
			f.Filtering = true
			f.Version++
		}
	}
	if len(list) == 0 {
		return nil
	}

	if err := r.save(ctx); err != nil {
		return err
	}
	slices.SortFunc(list, compareFolders)
	for _, f := range list {
		if err := r.filterFolder(ctx, f, selected[f.Start], wasBegun[f.Start]); err != nil {
			return fmt.Errorf("%s: %w", r.calendar.folderOf(f.span), err)
		}
		f.Filtering = false
	}
	return r.save(ctx)
}

// filterFolder filters some files of a folder, and updates its marker. With replacesAll, it copies the
// other files as well.
func (r *round) filterFolder(ctx context.Context, f *folder, selected []int, replacesAll bool) error {
	found, err := r.inspect(ctx, f.span)
	if err != nil {
		return err
	}

	if replacesAll {
		if err := r.abortUploads(ctx, r.calendar.folderOf(f.span)); err != nil {
			return err
		}
	}

	files := make([]dataFile, f.fileCount())
	if found.marker != nil {
		copy(files, found.marker.Files)
	}
	for number := range files {
		isSelected := slices.Contains(selected, number)
		if !found.files[r.fileName(number)] || (!isSelected && !replacesAll) {
			continue
		}
		if files[number], err = r.filterFile(ctx, f, number, isSelected); err != nil {
			return err
		}
	}

	// A purge does not make a folder complete, so it adds no marker.
	if found.marker == nil {
		return nil
	}
	f.Timestamp = found.marker.Timestamp
	f.Through = int64(found.marker.CompleteThrough)
	return r.writeMarker(ctx, f, slices.DeleteFunc(files, func(file dataFile) bool { return file.Path == "" }))
}

func (r *round) filterFile(ctx context.Context, f *folder, number int, hasSelectedRows bool) (_ dataFile, err error) {
	var purged []int64
	if hasSelectedRows {
		purged, err = r.selectedRows(ctx, f, number)
	} else {
		err = r.checkLayoutOf(ctx, f, number)
	}
	if err != nil {
		return dataFile{}, err
	}

	file, err := r.createFile(ctx, f, number)
	if err != nil {
		return dataFile{}, err
	}
	position := int64(-1)
	err = r.copyRows(ctx, f, file, func(*batch.Batch, int) bool {
		position++
		if len(purged) > 0 && purged[0] == position {
			purged = purged[1:]
			return false
		}
		return true
	})
	if err != nil {
		return dataFile{}, errors.Join(err, file.abort())
	}
	return r.finishFile(f, file)
}
