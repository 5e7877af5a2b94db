package folders

// The marker of a folder, and the names of the files beside it.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	"nyala/connector/api"
	"nyala/connector/export/place"
)

const (
	markerName   = "_SUCCESS"
	markerFormat = 1

	// markerBytesMax exceeds a marker with filesMax files several times. Anything larger is not read.
	markerBytesMax = 16 << 20
)

// marker is the content of _SUCCESS. Users' jobs read it, so its fields are a promise.
type marker struct {
	Format  int    `json:"format"`
	Export  string `json:"export"` // index.ID
	Cluster string `json:"cluster"`
	Table   string `json:"table"`

	PeriodStart api.Instant `json:"period_start"`
	PeriodEnd   api.Instant `json:"period_end"`
	Version     int         `json:"version"` // rises with each change of the folder

	Timestamp       int64       `json:"timestamp"` // as of which the table was read, in microseconds since 1970
	CompleteThrough api.Instant `json:"complete_through"`

	Rows  int64      `json:"rows"`
	Files []dataFile `json:"files"` // by their numbers
}

// dataFile describes a Parquet file of a folder.
type dataFile struct {
	Path   string `json:"path"` // relative to the marker
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// fileName returns the base name of a folder's file. The export's id distinguishes it from the files of
// any other program, and from those of an export that was there before.
func (r *round) fileName(number int) string {
	return fmt.Sprintf("part-%05d-%s.parquet", number, r.index.ID)
}

// isOwnFile reports whether fileName returns a name.
func (r *round) isOwnFile(name string) bool {
	var number int
	_, err := fmt.Sscanf(name, "part-%d-", &number)
	return err == nil && name == r.fileName(number)
}

// content is what a folder has at the destination.
type content struct {
	files   map[string]bool // the names of the export's own data files
	marker  *marker         // nil unless the folder has one of this export
	foreign string          // the name of something that another program has written, or ""
}

// inspect lists a folder, and reads its marker.
func (r *round) inspect(ctx context.Context, period span) (content, error) {
	r.Progress()
	dir := r.calendar.folderOf(period)
	found := content{files: map[string]bool{}}
	names, err := r.Place.List(ctx, dir)
	if err != nil {
		return found, err
	}

	for _, name := range names {
		switch {
		case isHidden(name):
		case r.isOwnFile(name):
			found.files[name] = true
		case name != markerName:
			found.foreign = name
		default:
			if found.marker, err = r.readMarker(ctx, dir); err != nil {
				return found, err
			}
			if found.marker == nil && found.foreign == "" {
				found.foreign = name
			}
		}
	}
	return found, nil
}

// readMarker returns nil if another program has written the marker.
func (r *round) readMarker(ctx context.Context, dir string) (*marker, error) {
	file, size, err := r.Place.Open(ctx, path.Join(dir, markerName))
	if err != nil {
		return nil, err
	}
	text := make([]byte, min(size, markerBytesMax))
	_, err = io.ReadFull(io.NewSectionReader(file, 0, size), text)
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}

	var m marker
	if json.Unmarshal(text, &m) != nil || m.Export != r.index.ID {
		return nil, nil
	}
	return &m, nil
}

// writeMarker records the files of a folder, in its marker and in f.
func (r *round) writeMarker(ctx context.Context, f *folder, files []dataFile) error {
	f.Rows, f.Bytes = 0, 0
	for _, file := range files {
		f.Rows += file.Rows
		f.Bytes += file.Bytes
	}

	text, err := json.MarshalIndent(marker{
		Format: markerFormat, Export: r.index.ID, Cluster: r.snapshot.Cluster, Table: r.snapshot.Table,
		PeriodStart: api.Instant(f.Start), PeriodEnd: api.Instant(f.End), Version: f.Version,
		Timestamp: f.Timestamp, CompleteThrough: api.Instant(f.Through), Rows: f.Rows, Files: files,
	}, "", "  ")
	if err != nil {
		return err
	}

	upload, err := r.replace(ctx, f, markerName)
	if err != nil {
		return err
	}
	if _, err := upload.Write(append(text, '\n')); err != nil {
		return errors.Join(err, upload.Abort())
	}
	return upload.Commit()
}

// replace starts the replacement of a file in a folder. It fails if another writer has taken over.
func (r *round) replace(ctx context.Context, f *folder, name string) (place.Upload, error) {
	r.Progress()
	return place.Replace(ctx, r.Place, path.Join(r.calendar.folderOf(f.span), name), func() error {
		return r.index.checkNewest(ctx, r.Place)
	})
}

// abortUploads removes what crashed or stalled writers have begun in a folder. Those files may have
// purged rows.
func (r *round) abortUploads(ctx context.Context, dir string) error {
	return r.Place.(place.Aborter).AbortUploads(ctx, dir, func(name string) bool { return name == markerName || r.isOwnFile(name) })
}
