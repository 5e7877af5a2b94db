package export

// Run, which writes a snapshot as Parquet files and then the manifest.

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// FileBytes is the default size at which a new file is started.
const FileBytes = 256 << 20

const manifestName = "_manifest.json"

// Snapshot is a table as of one timestamp, ready to be read tablet by tablet.
type Snapshot struct {
	Cluster string `json:"cluster"`
	Table   string `json:"table"`
	TableID string `json:"table_id,omitempty"` // see api.ExportManifest
	// For a rebuilt table, Origin is the TableID before all rebuilds, and FirstSchema the schema
	// version of the last rebuild.
	Origin      string `json:"origin,omitempty"`
	FirstSchema uint32 `json:"first_schema,omitempty"`

	Schema    *schema.Schema     `json:"schema"`
	Timestamp int64              `json:"timestamp"`
	KeptFrom  string             `json:"kept_from,omitempty"` // see api.ExportManifest
	Tablets   []Tablet           `json:"tablets"`
	Sources   []api.ExportSource `json:"sources"`

	// CompleteThrough is a time in microseconds since 1970, or 0 if none is known. The snapshot has the
	// outcome of every record that the table's topics had at that time, and of every direct write that
	// was acknowledged before it. It is never later than Timestamp.
	CompleteThrough int64 `json:"complete_through,omitempty"`

	// ReplacedAt is when a recovery last replaced a tablet without a replica, or 0. Refilled and Lost are the
	// ids that such tablets had. The table has the rows of the former again, but may lack those of the latter.
	ReplacedAt int64    `json:"replaced_at,omitempty"`
	Refilled   []uint64 `json:"refilled,omitempty"`
	Lost       []uint64 `json:"lost,omitempty"`
}

// Tablet is a tablet of a snapshot. Low is the lower bound of its range.
type Tablet struct {
	ID   uint64 `json:"id"`
	Low  int64  `json:"low"`
	Last int64  `json:"last,omitempty"` // for a sleeping tablet: no row is newer than this
	Rows int64  `json:"rows,omitempty"` // for a sleeping tablet: the number of its rows
}

// Options configure an export.
type Options struct {
	FS        vfs.FS
	Dir       string
	FileBytes int64 // 0 means FileBytes
	// Manifest is the manifest's path, which must be outside Dir/TABLE. "" means _manifest.json in
	// that directory, which some readers mistake for part of the table.
	Manifest string
	// TextUUID writes UUIDs as text, because Spark rejects tables that use Parquet's UUID type.
	TextUUID bool
	// Open reads a tablet as of the snapshot, ordered by primary key.
	Open func(ctx context.Context, tablet uint64) (query.Stream, error)
	// Since is the export that this one builds on, or nil. If it is set, Open reads only the rows
	// written after Since.Since, and OpenKeys reads all keys of a tablet in order.
	Since    Chain
	OpenKeys func(ctx context.Context, tablet uint64) (query.Stream, error)
	// Remote, if not nil, is the destination. Dir then holds only the file that is being written.
	Remote place.Place
	// Progress, if not nil, is called with the number of rows written so far.
	Progress func(rows int64)
	// Rows is how many rows Open returns in all. If it is set, the free space in Dir is checked first.
	Rows int64
}

// Run writes the snapshot to Dir/TABLE, which must be absent or empty. An export is therefore never
// mixed with another one, or with the remains of an interrupted one.
func Run(ctx context.Context, s *Snapshot, o Options) (*api.ExportManifest, error) {
	o.FileBytes = cmp.Or(o.FileBytes, FileBytes)
	if o.Progress == nil {
		o.Progress = func(int64) {}
	}
	r := &run{s: s, o: o, schema: s.Schema, root: path.Join(o.Dir, s.Table), directories: map[string]bool{}}
	if err := r.locateManifest(); err != nil {
		return nil, err
	}
	if o.TextUUID {
		r.schema = parquetout.TextSchema(s.Schema)
	}
	if _, err := o.FS.Stat(path.Join(r.root, manifestName)); err == nil {
		return nil, fmt.Errorf("export: %s already contains an export: use another directory, or remove this one", r.root)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("export: %s: %w", r.root, err)
	}
	err := r.checkEmpty(ctx, r.root)
	if err == nil && o.Since != nil {
		err = cmp.Or(o.Since.check(s, r.schema), r.checkEmpty(ctx, r.root+deletedSuffix))
	}
	if err == nil {
		err = r.checkSpace(ctx)
	}
	if err == nil {
		err = r.writeFiles(ctx)
	}
	if err == nil && o.Since != nil {
		r.since, err = r.writeDeleted(ctx)
	}
	if err != nil {
		return nil, err
	}
	return r.writeManifest(ctx)
}

func (r *run) checkEmpty(ctx context.Context, dir string) error {
	if r.o.Remote != nil {
		return r.checkRemote(ctx, dir)
	}
	if names, err := r.o.FS.List(dir); err == nil && len(names) > 0 {
		return notEmpty(dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("export: %s: %w", dir, err)
	}
	return nil
}

func notEmpty(dir string) error {
	return fmt.Errorf(
		"export: %s is not empty, and readers would treat its files as part of this export: use another directory, or remove this one", dir)
}

func (r *run) writeFiles(ctx context.Context) error {
	if err := r.directory(r.root); err != nil {
		return err
	}
	for _, t := range r.s.Tablets {
		if err := r.tablet(ctx, t); err != nil {
			return fmt.Errorf("export: table %s: tablet %d: %w", r.s.Table, t.ID, err)
		}
	}
	if len(r.files) == 0 { // an empty file lets readers find the columns
		empty, err := r.create("")
		if err == nil {
			err = r.finish(ctx, empty, 0)
		}
		if err != nil {
			return fmt.Errorf("export: table %s: empty file: %w", r.s.Table, err)
		}
	}
	return nil
}

type run struct {
	s           *Snapshot
	o           Options
	schema      *schema.Schema // of the files
	root        string
	manifest    string // the manifest's path
	pathPrefix  string // relative path from the manifest's directory to root
	directories map[string]bool
	files       []api.ExportFile
	rows        int64
	number      int
	since       *api.ExportSince // nil for a full export
}

// locateManifest determines the manifest's path and the prefix of the paths in it.
func (r *run) locateManifest() error {
	if r.o.Manifest == "" {
		r.manifest = path.Join(r.root, manifestName)
		return nil
	}
	r.manifest = path.Clean(r.o.Manifest)
	if strings.HasPrefix(r.manifest, r.root+"/") {
		return fmt.Errorf(
			"export: the manifest %s is inside %s, where readers would treat it as part of the table: choose a path outside it",
			r.manifest, r.root)
	}
	if _, err := r.o.FS.Stat(r.manifest); err == nil {
		return fmt.Errorf("export: the manifest %s already exists, possibly from another export: choose another name", r.manifest)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("export: the manifest %s: %w", r.manifest, err)
	}
	from, err := filepath.Rel(path.Dir(r.manifest), r.root)
	if err != nil {
		return fmt.Errorf("export: the manifest %s: %w", r.manifest, err)
	}
	r.pathPrefix = filepath.ToSlash(from)
	return r.directory(path.Dir(r.manifest))
}

func (r *run) directory(dir string) error {
	if r.directories[dir] {
		return nil
	}
	r.directories[dir] = true
	if err := vfs.MakeDir(r.o.FS, dir); err != nil {
		return fmt.Errorf("export: directory %s: %w", dir, err)
	}
	return nil
}

// tablet writes the rows of a tablet to one or more files.
func (r *run) tablet(ctx context.Context, t Tablet) error {
	in, err := r.o.Open(ctx, t.ID)
	if err != nil {
		return err
	}
	defer in.Close()
	var out *writer
	for {
		b, err := in.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return errors.Join(err, out.abort())
		}
		if b.Rows == 0 {
			continue
		}
		if out == nil {
			if out, err = r.create(folder(r.s.Schema, t.Low)); err != nil {
				return err
			}
		}
		if r.o.TextUUID {
			b = parquetout.TextBatch(r.s.Schema, b)
		}
		if err := out.add(b); err != nil {
			return errors.Join(err, out.abort())
		}
		r.rows += int64(b.Rows)
		r.o.Progress(r.rows)
		if out.bytes >= r.o.FileBytes {
			if err := r.finish(ctx, out, t.ID); err != nil {
				return err
			}
			out = nil
		}
	}
	if out == nil {
		return nil
	}
	return r.finish(ctx, out, t.ID)
}

// writer writes one file. The final name includes the file's hash, so the file has a temporary name
// until it is complete.
type writer struct {
	file     vfs.File
	stream   *parquetout.Writer
	folder   string // relative to the table's directory; "" without ranges
	temp     string
	keys     *batch.Keys
	min, max []byte
	rows     int64
	bytes    int64 // size of the rows before encoding
}

func (r *run) create(folder string) (*writer, error) {
	r.number++
	dir := path.Join(r.root, folder)
	if err := r.directory(dir); err != nil {
		return nil, err
	}
	w := &writer{folder: folder, temp: path.Join(dir, fmt.Sprintf("%04d.tmp", r.number)), keys: batch.NewKeys(r.schema)}
	var err error
	if w.file, err = r.o.FS.Create(w.temp); err != nil {
		return nil, err
	}
	o := parquetout.Options{JSONType: true, Decimals: parquetout.Int64Decimals, Table: r.schema}
	if w.stream, err = parquetout.NewWriter(io.NewOffsetWriter(w.file, 0), r.schema.Columns, o); err != nil {
		return nil, errors.Join(err, w.abort())
	}
	return w, nil
}

func (w *writer) add(b *batch.Batch) error {
	w.keys.Reset()
	w.keys.Append(b, 0, b.Rows)
	if w.min == nil {
		w.min = append([]byte{}, w.keys.At(0)...)
	}
	w.max = append(w.max[:0], w.keys.At(b.Rows-1)...)
	w.rows += int64(b.Rows)
	for i := range b.Columns {
		w.bytes += int64(len(b.Columns[i].Values) + 4*len(b.Columns[i].Offsets))
	}
	return w.stream.Append(b, nil)
}

func (w *writer) abort() error {
	if w == nil {
		return nil
	}
	return w.file.Close()
}

func (r *run) finish(ctx context.Context, w *writer, tablet uint64) error {
	share, err := json.Marshal(r.s.Sources)
	if err != nil {
		return err
	}
	info, err := w.stream.Finish(
		rowset.Pair{Key: "nyala.cluster", Value: r.s.Cluster},
		rowset.Pair{Key: "nyala.table", Value: r.s.Table},
		rowset.Pair{Key: "nyala.timestamp", Value: fmt.Sprint(r.s.Timestamp)},
		rowset.Pair{Key: "nyala.rows", Value: fmt.Sprint(w.rows)},
		rowset.Pair{Key: "nyala.min_key", Value: hex.EncodeToString(w.min)},
		rowset.Pair{Key: "nyala.max_key", Value: hex.EncodeToString(w.max)},
		rowset.Pair{Key: "nyala.sources", Value: string(share)},
	)
	if err == nil {
		err = w.file.Sync()
	}
	if err := cmp.Or(err, w.file.Close()); err != nil {
		return err
	}
	sum := hex.EncodeToString(info.SHA256[:])
	name := fmt.Sprintf("%s-%s.parquet", strings.TrimSuffix(path.Base(w.temp), ".tmp"), sum[:16])
	dir := path.Dir(w.temp)
	if err := r.o.FS.Rename(w.temp, path.Join(dir, name)); err != nil {
		return err
	}
	if err := r.o.FS.SyncDir(dir); err != nil {
		return err
	}
	r.files = append(r.files, api.ExportFile{
		Path: path.Join(r.pathPrefix, w.folder, name), Rows: w.rows, Bytes: info.Size, SHA256: sum,
		MinKey: hex.EncodeToString(w.min), MaxKey: hex.EncodeToString(w.max), Tablet: tablet,
	})
	return r.move(ctx, path.Join(dir, name), info.Size)
}

func (r *run) writeManifest(ctx context.Context) (*api.ExportManifest, error) {
	m := &api.ExportManifest{
		Format: api.ExportFormat, Cluster: r.s.Cluster, Table: r.s.Table, Schema: Schema(r.schema),
		Timestamp: r.s.Timestamp, KeptFrom: r.s.KeptFrom, Rows: r.rows, Files: r.files, Sources: r.s.Sources,
		TableID: r.s.TableID, Since: r.since, CompleteThrough: api.Instant(r.s.CompleteThrough),
	}
	if m.Since != nil {
		m.Format = api.ExportChangesFormat
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, err
	}
	if r.o.Remote != nil {
		return m, r.o.Remote.Put(ctx, r.remoteName(r.manifest), append(text, '\n'))
	}
	if err := vfs.ReplaceFile(r.o.FS, r.manifest, append(text, '\n')); err != nil {
		return nil, fmt.Errorf("export: %s: %w", r.manifest, err)
	}
	return m, nil
}

// Schema converts a schema to the form used in manifests and HTTP responses.
func Schema(s *schema.Schema) api.ExportSchema {
	out := api.ExportSchema{Version: s.Version, Columns: api.ExportColumns(s.Columns)}
	for _, k := range s.Key {
		out.PrimaryKey = append(out.PrimaryKey, s.Columns[k].Name)
	}
	return out
}
