package folders

// The replacement of one data file.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"strconv"

	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

const (
	// openBytes is about the memory of all files that an export writes at once. Each buffers some rows,
	// their dictionaries, and in a bucket a part of its upload.
	openBytes     = 128 << 20
	groupBytesMax = 12 << 20
	partBytes     = 8 << 20
	writerBytes   = 12 << 20 // of a writer's dictionaries and other buffers

	schemaKey = "nyala.schema_version" // in a file's footer: the schema version of its layout
)

// groupBytes returns the size of the rows that a file buffers before it encodes them.
func (r *round) groupBytes() int64 { return min(groupBytesMax, max(r.Export.FileBytes, 1<<20)) }

// filesAtOnce returns how many files one pass over the tablets writes.
func (r *round) filesAtOnce() int {
	return int(openBytes / (r.groupBytes() + min(partBytes, r.groupBytes()) + writerBytes))
}

// openFile is a data file that is being written. The caller calls finish or abort.
type openFile struct {
	*parquetout.Writer
	number int
	upload place.Upload // nil once it is finished or aborted
	spill  *spill
}

// spill is the temporary file of a data file. It is created on the first write, which most never need.
type spill struct {
	vfs.File
	create func() (vfs.File, error)
}

func (s *spill) WriteAt(b []byte, at int64) (_ int, err error) {
	if s.File == nil {
		if s.File, err = s.create(); err != nil {
			return 0, err
		}
	}
	return s.File.WriteAt(b, at)
}

func (s *spill) close() {
	if s.File != nil {
		_ = s.Close() // nothing in it is needed any more
		s.File = nil
	}
}

// createFile starts the replacement of a file, in the folder's layout.
func (r *round) createFile(ctx context.Context, f *folder, number int) (*openFile, error) {
	upload, err := r.replace(ctx, f, r.fileName(number))
	if err != nil {
		return nil, err
	}

	// With more than one row group, Spark would misread a file that is replaced while it has it listed.
	file := &openFile{number: number, upload: upload, spill: &spill{create: r.CreateTemp}}
	l := r.index.Layouts[f.Layout]
	o := l.writerOptions(r.groupBytes())
	o.Spill = file.spill

	if file.Writer, err = parquetout.NewWriter(upload, l.Columns, o); err != nil {
		return nil, errors.Join(err, file.abort())
	}
	return file, nil
}

// finishFile puts a file in its place.
func (r *round) finishFile(f *folder, file *openFile) (dataFile, error) {
	// The version makes each content of a file differ from the one before, as place.Replace requires.
	info, err := file.Finish(
		rowset.Pair{Key: "nyala.cluster", Value: r.snapshot.Cluster},
		rowset.Pair{Key: "nyala.table", Value: r.snapshot.Table},
		rowset.Pair{Key: "nyala.version", Value: fmt.Sprint(f.Version)},
		rowset.Pair{Key: schemaKey, Value: fmt.Sprint(r.index.Layouts[f.Layout].Schema)},
	)
	if err != nil {
		return dataFile{}, errors.Join(err, file.abort())
	}

	file.spill.close()
	upload := file.upload
	file.upload = nil
	if err := upload.Commit(); err != nil {
		return dataFile{}, err
	}

	r.writtenRows += file.Rows()
	r.writtenBytes += info.Size
	return dataFile{Path: r.fileName(file.number), Rows: file.Rows(), Bytes: info.Size, SHA256: hex.EncodeToString(info.SHA256[:])}, nil
}

// abort does nothing for a file that is finished.
func (file *openFile) abort() error {
	upload := file.upload
	if upload == nil {
		return nil
	}
	file.spill.close()
	file.upload = nil
	return upload.Abort()
}

// readFile visits some columns of a published file.
func (r *round) readFile(ctx context.Context, f *folder, number int, columns []schema.Column, visit func(*batch.Batch) error) error {
	in, err := parquetout.Read(ctx, r.Place, path.Join(r.calendar.folderOf(f.span), r.fileName(number)), columns)
	if err != nil {
		return err
	}
	return r.each(in, visit)
}

// checkLayoutOf fails for a file from before a rebuild in a folder whose rewrite was begun after it, and
// never completed. The folder's columns would read only nulls from that file.
func (r *round) checkLayoutOf(ctx context.Context, f *folder, number int) error {
	l := r.index.Layouts[f.Layout]
	if !f.Outdated || l.FirstSchema == 0 {
		return nil
	}

	name := path.Join(r.calendar.folderOf(f.span), r.fileName(number))
	reader, size, err := r.Place.Open(ctx, name)
	if err != nil {
		return err
	}
	file, err := rowset.OpenReader(r.Place.URI(name), reader, size)
	if err != nil {
		return err
	}
	defer file.Close()

	for _, pair := range file.Footer() {
		version, _ := strconv.ParseUint(pair.Value, 10, 32)
		if pair.Key == schemaKey && uint32(version) >= l.FirstSchema {
			return nil
		}
	}
	return fmt.Errorf("%s is from before the table's rebuild, unlike the rest of its folder: remove that folder", r.Place.URI(name))
}

// copyRows adds some rows of a published file to its replacement. keeps is called for each row in turn.
func (r *round) copyRows(ctx context.Context, f *folder, to *openFile, keeps func(b *batch.Batch, row int) bool) error {
	var kept []uint32
	return r.readFile(ctx, f, to.number, r.index.Layouts[f.Layout].Columns, func(b *batch.Batch) error {
		kept = kept[:0]
		for row := range b.Rows {
			if keeps(b, row) {
				kept = append(kept, uint32(row))
			}
		}
		if len(kept) == 0 {
			return nil
		}
		return to.Append(b, kept)
	})
}
