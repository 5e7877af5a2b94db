package folders

// Writes a folder from the table.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"nyala/connector/internal/parquetout"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// task is a folder that a round writes.
type task struct {
	span
	tablets []tablet // those with rows for it
	rows    int64    // in these tablets
	found   content

	replacesAll bool // the files are replaced without looking for those that have changed
	wasBegun    bool // another writer has begun it, and may have left uploads
}

// prepare marks a task's folder as being written, and chooses its files. It returns nil if it rejects
// the folder.
func (r *round) prepare(ctx context.Context, t *task) (_ *task, err error) {
	x := r.index
	if t.found, err = r.inspect(ctx, t.span); err != nil {
		return nil, err
	}
	f := x.Folders[t.Start]
	if f == nil {
		f = &folder{span: t.span}
	}
	if err := r.checkContent(f, t.found); err != nil {
		r.rejected[t.Start] = err
		return nil, nil
	}

	// All files of a folder must have the same columns, because readers take them from any one.
	t.wasBegun = f.Writing || f.Filtering
	hasLastVersion := t.found.marker != nil && t.found.marker.Version == f.Version
	t.replacesAll = t.wasBegun || !hasLastVersion || f.Outdated || f.Layout != x.Current || f.Files <= 1 || r.keepsRows(f)

	if f.Files == 0 && (t.rows > 0 || !x.hasPeriods()) {
		if f.spread, err = r.chooseSpread(ctx, t); err != nil {
			return nil, err
		}
	}

	f.Version++
	f.Layout = x.Current
	f.Writing = true
	f.Filtering = false
	x.Folders[t.Start] = f
	return t, nil
}

// keepsRows reports whether a folder may have rows that the table has dropped.
func (r *round) keepsRows(f *folder) bool { return f.Start < r.index.KeptFrom && f.Rows > 0 }

// checkContent returns why a folder must not be written, or nil.
func (r *round) checkContent(f *folder, found content) error {
	dir := r.Place.URI(r.calendar.folderOf(f.span))
	switch {
	case found.foreign != "" && len(found.files) > 0:
		return fmt.Errorf("another program has written %q beside Nyala's files in %s, so readers may find rows twice: "+
			"stop that program, and remove its files from that folder, including hidden .crc files", found.foreign, dir)
	case found.foreign != "" && r.index.hasPeriods():
		return fmt.Errorf("another program has written %q in %s: if that is the ETL which Nyala replaces, set start to the first period "+
			"that it does not write, and check that time_zone is the ETL's; otherwise move the folder away", found.foreign, dir)
	case found.foreign != "":
		return fmt.Errorf("another program has written %q in %s: stop that program, and remove its files or wait for the next folder",
			found.foreign, dir)
	case r.keepsRows(f) && len(found.files) < f.Files:
		return fmt.Errorf("%s lacks a file with rows that the table has dropped: restore it, or set start to %s", dir, timeText(f.End))
	}
	return nil
}

// sampleRows is enough to estimate the size of a row. A sample also ends with its first row group.
const sampleRows = 20_000

// chooseSpread estimates the size of a folder by encoding its first rows.
func (r *round) chooseSpread(ctx context.Context, t *task) (spread, error) {
	if t.rows == 0 {
		return newSpread(r.snapshot.Schema, 1, 1), nil
	}

	rowBytes, err := r.sample(ctx, t)
	if err != nil {
		return spread{}, err
	}
	files := int(rowBytes*float64(t.rows)/float64(r.Export.FileBytes)) + 1
	return newSpread(r.snapshot.Schema, t.tablets[0].buckets, files), nil
}

var errSampled = errors.New("the sample is complete")

// sample returns the encoded size of a row.
func (r *round) sample(ctx context.Context, t *task) (float64, error) {
	l := r.index.Layouts[r.index.Current]
	out, err := parquetout.NewWriter(io.Discard, l.Columns, l.writerOptions(r.groupBytes()))
	if err != nil {
		return 0, err
	}

	for _, tablet := range t.tablets {
		err := r.scan(ctx, tablet, r.rowsOf(t.span, l.Columns), func(b *batch.Batch) error {
			if err := out.Append(b, nil); err != nil || (out.Rows() < sampleRows && out.Size() < r.groupBytes()/8) {
				return err
			}
			return errSampled
		})
		if errors.Is(err, errSampled) {
			break
		} else if err != nil {
			return 0, err
		}
	}

	info, err := out.Finish()
	return float64(info.Size) / float64(max(out.Rows(), 1)), err
}

// write replaces the files of a folder that differ from the table, and then its marker.
func (r *round) write(ctx context.Context, t *task) error {
	f := r.index.Folders[t.Start]
	if t.wasBegun {
		if err := r.abortUploads(ctx, r.calendar.folderOf(f.span)); err != nil {
			return err
		}
	}

	files, changed, err := r.changedFiles(ctx, t, f)
	if err != nil {
		return err
	}
	for numbers := range slices.Chunk(changed, r.filesAtOnce()) {
		if err := r.writeFiles(ctx, t, f, numbers, files); err != nil {
			return err
		}
	}

	// The counts and the files come from separate reads, so this catches a row that either has missed.
	var rows int64
	for _, file := range files {
		rows += file.Rows
	}
	if f.Start >= r.index.KeptFrom && rows != t.rows {
		return fmt.Errorf("its files have %d rows, but the table has %d", rows, t.rows)
	}

	// The index may be saved after a failure, so the folder changes only once it has its marker.
	published := &folder{
		span: f.span, spread: f.spread, Layout: f.Layout, Version: f.Version,
		Timestamp: r.snapshot.Timestamp, Through: r.snapshot.CompleteThrough,
	}
	if err := r.writeMarker(ctx, published, files); err != nil {
		return err
	}
	r.index.Folders[f.Start] = published
	r.written[f.Start] = true
	return nil
}

// changedFiles returns the files of a folder as far as they are known, and the numbers of those to replace.
func (r *round) changedFiles(ctx context.Context, t *task, f *folder) (files []dataFile, changed []int, _ error) {
	files = make([]dataFile, f.fileCount())
	if t.replacesAll || len(t.found.marker.Files) != len(files) {
		for number := range files {
			changed = append(changed, number)
		}
		return files, changed, nil
	}

	// A file is unchanged if none of its rows is new, and it has as many as before.
	copy(files, t.found.marker.Files)
	rows, err := r.countByFile(ctx, t, f, 0)
	if err != nil {
		return nil, nil, err
	}
	fresh, err := r.countByFile(ctx, t, f, f.Timestamp)
	if err != nil {
		return nil, nil, err
	}

	for number, file := range files {
		if fresh[number] > 0 || rows[number] != file.Rows || !t.found.files[r.fileName(number)] {
			changed = append(changed, number)
		}
	}
	return files, changed, nil
}

// countByFile counts the table's rows for each file that were written after since.
func (r *round) countByFile(ctx context.Context, t *task, f *folder, since int64) ([]int64, error) {
	q := r.rowsOf(t.span, f.columns(r.snapshot.Schema))
	q.Since = since

	rows := make([]int64, f.fileCount())
	var assigned []uint64
	for _, tablet := range t.tablets {
		err := r.scan(ctx, tablet, q, func(b *batch.Batch) error {
			assigned = f.assign(b, assigned)
			for _, number := range assigned {
				rows[number]++
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// writeFiles replaces some files in one pass over their tablets, and describes them in files.
func (r *round) writeFiles(ctx context.Context, t *task, f *folder, numbers []int, files []dataFile) (err error) {
	var open []*openFile
	defer func() {
		for _, file := range open {
			err = errors.Join(err, file.abort())
		}
	}()

	for _, number := range numbers {
		file, err := r.createFile(ctx, f, number)
		if err != nil {
			return err
		}
		open = append(open, file)
		if err := r.copyDroppedRows(ctx, f, file); err != nil {
			return err
		}
	}

	for _, tablet := range t.tablets {
		first, last := f.filesOf(r.snapshot.Schema, tablet)
		reached := slices.DeleteFunc(slices.Clone(open), func(file *openFile) bool { return file.number < first || file.number > last })
		if len(reached) == 0 {
			continue
		}
		if err := r.distribute(ctx, f, tablet, reached); err != nil {
			return err
		}
	}

	for _, file := range open {
		if files[file.number], err = r.finishFile(f, file); err != nil {
			return err
		}
	}
	return nil
}

// copyDroppedRows copies the rows that only the published file has, because retention has dropped a part
// of its period.
func (r *round) copyDroppedRows(ctx context.Context, f *folder, to *openFile) error {
	if !r.keepsRows(f) {
		return nil
	}

	by := r.byColumn().ID
	position := slices.IndexFunc(r.index.Layouts[f.Layout].Columns, func(c schema.Column) bool { return c.ID == by })
	err := r.copyRows(ctx, f, to, func(b *batch.Batch, row int) bool { return b.Columns[position].Int(row) < r.index.KeptFrom })
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, rowset.ErrCorrupt) {
		return fmt.Errorf("a file has rows that the table has dropped: restore it, or set start to %s: %w", timeText(f.End), err)
	}
	return err
}

// distribute adds the rows of a tablet to their files, and skips those of other files.
func (r *round) distribute(ctx context.Context, f *folder, from tablet, files []*openFile) error {
	columns := f.columns(r.snapshot.Schema)
	for _, c := range r.index.Layouts[f.Layout].Columns {
		if !slices.ContainsFunc(columns, func(o schema.Column) bool { return o.ID == c.ID }) {
			columns = append(columns, c)
		}
	}

	var assigned []uint64
	var rows []uint32
	return r.scan(ctx, from, r.rowsOf(f.span, columns), func(b *batch.Batch) error {
		assigned = f.assign(b, assigned)
		for _, file := range files {
			rows = rows[:0]
			for row, number := range assigned {
				if int(number) == file.number {
					rows = append(rows, uint32(row))
				}
			}

			var err error
			if len(rows) == b.Rows {
				err = file.Append(b, nil)
			} else if len(rows) > 0 {
				err = file.Append(b, rows)
			}
			if err != nil {
				return err
			}
			r.meter.Add(int64(len(rows)))
		}
		return nil
	})
}
