package lake

// Export: one step from the last export to the table as it is now.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/read/query"
)

// Source has the tables: a node, or a test's model of one.
type Source interface {
	Snapshot(ctx context.Context, table string, at int64) (*export.Snapshot, error)
	Rows(ctx context.Context, table string, q query.Request) (query.Stream, error)
}

// Options of an export. All are needed.
type Options struct {
	Source    Source
	Table     string
	Place     place.Place
	FileBytes int64         // a file ends with the row group that reaches this size
	Keep      time.Duration // how long a snapshot stays after the next one came
}

// stallLimit is how long an export may make no progress. A node or a server that it asks may hang.
const stallLimit = 15 * time.Minute

var errOvertaken = errors.New("another node has written this export meanwhile")

// attempt is one try to write the next export.
type attempt struct {
	Options
	snapshot   *export.Snapshot
	table      iceberg.Table
	last, next state
	tag        string // in the names of all its files
	id         int64  // of the snapshot that is being written
	prefix     string // of the names of that snapshot's files
	files      int    // that it has named
	counts     map[countKey]int64
	pending    []version // written, and not committed yet
	watchdog   *time.Timer
	done       api.ExportRun // counts what it writes
}

// Export writes what changed since the last export in the place. It returns a result and an error if
// the export exists, and the work after it failed.
func Export(ctx context.Context, o Options) (*api.ExportRun, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a := &attempt{Options: o, watchdog: time.AfterFunc(stallLimit, func() { cancel(fmt.Errorf("no progress for %s", stallLimit)) })}
	defer a.watchdog.Stop()
	done, err := a.run(ctx)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%v: %w", context.Cause(ctx), err)
	}
	return done, err
}

func (a *attempt) run(ctx context.Context) (*api.ExportRun, error) {
	if err := a.begin(ctx); err != nil {
		return nil, err
	}
	if err := a.write(ctx); err != nil { // else each failure would leave its files until an export succeeds
		return nil, errors.Join(err, a.sweep(ctx, func(_, name string) bool { return strings.Contains(name, a.tag) }))
	}
	if err := a.commit(ctx); err != nil {
		return nil, err
	}
	done := describe(a.Place, &a.next)
	done.WrittenRows, done.WrittenBytes, done.RepairedTablets = a.done.WrittenRows, a.done.WrittenBytes, a.done.RepairedTablets
	if err := a.removeGarbage(ctx); err != nil {
		return done, fmt.Errorf("the export is whole, but old files are not removed: %w", err)
	}
	return done, nil
}

func describe(p place.Place, s *state) *api.ExportRun {
	t := s.totals()
	return &api.ExportRun{Metadata: p.URI(versionName(s.Number)), Timestamp: s.Timestamp, Rows: t.alive(), Files: t.files, Bytes: t.bytes}
}

func (a *attempt) progress() { a.watchdog.Reset(stallLimit) }

// begin reads the last export first, and takes the snapshot then: so that is the later of the two.
func (a *attempt) begin(ctx context.Context) (err error) {
	if a.table, a.last, err = load(ctx, a.Place); err != nil {
		return err
	}
	if a.snapshot, err = a.Source.Snapshot(ctx, a.Table, 0); err != nil {
		return err
	}
	s := a.snapshot
	if s.TableID == "" {
		return errors.New("the catalog does not answer, so the table's columns are not certain")
	}
	if err := a.claim(ctx); err != nil {
		return err
	}
	if s.Timestamp <= a.last.Timestamp || int(s.Schema.Version) < lastSchema(&a.table) {
		return a.notPast()
	}
	var random [8]byte
	rand.Read(random[:])
	a.tag, a.counts = fmt.Sprintf("-nyala-%x-", random), map[countKey]int64{}
	if a.last.Number == 0 { // engines cache by the UUID, so a table that starts again needs a new one
		a.table.UUID, a.table.Location = iceberg.UUID(a.tag), locationOf(a.Place)
	}
	return nil
}

func (a *attempt) notPast() error {
	return fmt.Errorf("this node's clock or catalog is not past the last export, which is as of %s",
		time.UnixMicro(a.last.Timestamp).UTC().Format(time.RFC3339Nano))
}

// uri returns the name by which the table's metadata refer to a file.
func (a *attempt) uri(name string) string {
	return strings.TrimSuffix(a.table.Location, a.Place.URI("")) + a.Place.URI(name)
}

// claim makes sure that the place belongs to this table, and that it refuses to create a name twice.
func (a *attempt) claim(ctx context.Context) error {
	s, uri := a.snapshot, a.Place.URI("")
	want := fmt.Sprintf("table %s of cluster %s (%s)", s.Table, s.Cluster, s.TableID)
	got, err := place.Read(ctx, a.Place, claimName)
	if errors.Is(err, fs.ErrNotExist) {
		var names []string
		if names, err = a.Place.List(ctx, metadataDir); err != nil {
			return err
		}
		hasTable := slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, ".metadata.json") })
		if hasTable && !isExportOf(&a.table, s.TableID) {
			return fmt.Errorf("%s holds another Iceberg table: export to an empty place", uri)
		}
		if err = a.Place.PutNew(ctx, claimName, []byte(want)); err == nil || errors.Is(err, fs.ErrExist) {
			got, err = place.Read(ctx, a.Place, claimName)
		}
	}
	if err != nil {
		return err
	}
	if string(got) != want {
		return fmt.Errorf("%s holds %.200s, and this is %s: export to another place, or remove that one", uri, got, want)
	}
	if err = a.Place.PutNew(ctx, claimName, got); err == nil {
		return fmt.Errorf("the server of %s ignores If-None-Match, so two nodes could overwrite each other: use a server with conditional writes", uri)
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}
