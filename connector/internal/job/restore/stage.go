package restore

// A node's part of a restore.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/vault"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
)

const (
	retryMax   = 2 * time.Second
	entryBytes = 512 << 10 // of rows of a system table, but at least one row
)

// jobs implements job.Source. Each node that the restore waits for has a job.
func (s *Service) jobs(view *catalog.Snapshot) (jobs []job.Spec) {
	if view.Restore == nil {
		return nil
	}
	r := view.Restore
	for _, m := range r.Waiting {
		spec := job.Spec{Kind: catalog.JobRestore, Key: fmt.Sprint(r.ID, "-", m.Node), Subject: "backup " + r.Backup, Node: m.Node,
			RetryMax: retryMax, Cancel: catalog.CancelRestore{ID: r.ID}, Step: s.stage}
		if m.Node == s.System.Self.Node && m != s.System.Self { // its replicas were placed on a lost directory
			spec.Step = nil
		}
		jobs = append(jobs, spec)
	}
	return jobs
}

// Status returns this node's progress.
func (s *Service) Status() (out api.RestoreProgress) {
	view, a := s.System.Catalog.Snapshot(), s.attempt.Load()
	if view.Restore == nil {
		return out
	}
	if a != nil && a.View.Restore.ID == view.Restore.ID {
		out.Copied = a.Bytes.Load()
	}
	for _, spec := range s.jobs(view) {
		if state, _ := s.Runner.State(spec.ID()); state.Err != nil {
			first, _, _ := strings.Cut(state.Err.Error(), "\n")
			out.Errors = []string{first}
		}
	}
	return out
}

// staging is one attempt of a node.
type staging struct {
	*Service
	*catalog.Restore
	current  *job.Attempt
	vault    *vault.Vault
	unopened error // why vault cannot be used
	before   int64 // the bytes that the previous attempt had copied
}

func (s *Service) stage(ctx context.Context, a *job.Attempt) error {
	r := a.View.Restore
	st := &staging{Service: s, Restore: r, current: a}
	if last := s.attempt.Swap(a); last != nil && last.View.Restore.ID == r.ID {
		st.before = last.Bytes.Load()
	}
	st.vault, st.unopened = backup.Open(s.Host, r.From)
	if st.unopened == nil {
		defer st.vault.Close()
	}
	var total int64
	for _, t := range r.Tablets {
		if _, here := t.Replica(s.System.Self); here {
			total += t.Image.Bytes
		}
	}
	a.Begin("copying", total, api.UnitBytes)
	g, copying := errgroup.WithContext(ctx)
	g.SetLimit(vault.AtOnce)
	for i, t := range r.Tablets {
		if _, here := t.Replica(s.System.Self); here {
			g.Go(func() error { return st.tablet(copying, &r.Tablets[i]) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return s.commit(ctx, catalog.StageRestore{ID: r.ID, Member: s.System.Self})
}

func (s *staging) tablet(ctx context.Context, t *catalog.SavedTablet) error {
	copied := func(bytes int64) {
		if s.current.Bytes.Add(bytes) > s.before {
			s.current.Advanced()
			s.current.Add(bytes)
		} else {
			s.current.Skip(bytes)
		}
		if s.Reached != nil {
			s.Reached("restore.copied")
		}
	}
	rename := func(source offsets.Source) offsets.Source { return renamed(s.Names, source) }
	options := store.ImportOptions{Open: s.object, Rename: rename, Copied: copied}
	if s.Replaces != nil { // its files are all that it needs, even in a system table
		return s.Replicas.Stage(ctx, t, options, func() error { return nil })
	}

	table := &s.Tables[slices.IndexFunc(s.Tables, func(o catalog.Table) bool { return o.ID == t.Table })]
	s.importCold(&options, table, t)
	return s.Replicas.Stage(ctx, t, options, func() error {
		if !table.IsSystem() || t.Image.Rows == 0 {
			return nil
		}
		return s.copyRows(ctx, table, store.ID(t.ID))
	})
}

// check returns why nothing more may be copied, or nil.
func (s *staging) check() error {
	if !s.System.Catalog.Snapshot().Stages(s.Restore.Tablets[0].ID) {
		return errors.New("the restore has ended")
	}
	if why := s.Replicas.DiskFull(); why != "" {
		return errors.New(why)
	}
	return nil
}

// object reads from the vault, or else through the node that began the restore, on whose disk it
// may be.
func (s *staging) object(ctx context.Context, o store.Object, off int64) (in io.ReadCloser, err error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	if err = s.unopened; err == nil {
		in, err = s.vault.Object(ctx, o.Hash, off)
	}
	if err == nil || s.Node == s.System.Self.Node {
		return in, err
	}
	in, remote := vault.Watched(ctx, func(ctx context.Context) (io.ReadCloser, error) {
		return s.Peers.Stream(ctx, s.Node, fmt.Sprint(ObjectsPath, o.Hash, "/", off))
	})
	if remote != nil {
		return nil, fmt.Errorf("%w; through %s: %w", err, s.Node, remote)
	}
	return in, nil
}

// renamed returns a ledger's source under the new name of its connector.
func renamed(names map[string]string, source offsets.Source) offsets.Source {
	source, run := source.SplitRun()
	name, replayed := strings.CutPrefix(source.Connector, read.ReplayPrefix)
	source.Connector = cmp.Or(names[name], name)
	if replayed {
		source.Connector = read.ReplayPrefix + source.Connector
	}
	return source.InRun(run)
}

// copyRows inserts the restored connectors' rows of a staged tablet into the cluster's system table.
func (s *staging) copyRows(ctx context.Context, table *catalog.Table, id store.ID) (err error) {
	tablet, err := s.Replicas.Tablets.Open(store.Spec{ID: id, Table: table.Name, Schema: table.Schema})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Replicas.Tablets.CloseTablet(id)) }()
	var options store.ScanOptions
	for _, c := range table.Schema.Columns {
		options.Columns = append(options.Columns, c.ID)
	}
	scan, err := tablet.Scan(options)
	if err != nil {
		return err
	}
	defer scan.Close()
	return read.Each(scan, func(b *batch.Batch) error {
		for row := 0; row < b.Rows; {
			rows := ingest.SystemRows(table.Schema)
			for ; row < b.Rows && rows.Bytes() < entryBytes; row++ {
				s.appendRow(rows, table, b, row)
			}
			if err := s.insert(ctx, table.Name, rows); err != nil {
				return err
			}
		}
		return nil
	})
}

// appendRow appends a row with its new names, if its connector is restored.
func (s *staging) appendRow(rows *batch.Builder, table *catalog.Table, from *batch.Batch, row int) {
	name := s.Names[string(from.Columns[table.Schema.Position("connector")].Bytes(row))]
	k := slices.IndexFunc(s.Connectors, func(k catalog.SavedConnector) bool { return k.Name == name })
	if k < 0 {
		return
	}
	for i, c := range table.Schema.Columns {
		value := from.Columns[i].Value(row)
		switch c.Name {
		case "connector":
			value.Bytes = []byte(name)
		case "table":
			value.Bytes = []byte(s.Connectors[k].Table)
		}
		rows.Columns[i].AppendValue(value)
	}
}

func (s *staging) insert(ctx context.Context, table string, rows *batch.Builder) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	held := int64(rows.Capacity())
	if err := s.Acquire(ctx, held); err != nil {
		return fmt.Errorf("no memory or disk space for the rows of %s: %w", table, err)
	}
	defer s.Release(held)
	if err := s.check(); err != nil || rows.Rows() == 0 {
		return err
	}
	return s.Router.Writer().WriteRows(ctx, table, rows, batch.Insert)
}
