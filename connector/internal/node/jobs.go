package node

// Connects the jobs to the node: backups, restores, deletes, purges, rebuilds, scheduled exports,
// and those that have no package of their own.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export"
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/duty"
	"nyala/connector/internal/job/erase"
	"nyala/connector/internal/job/rebuild"
	"nyala/connector/internal/job/restore"
	"nyala/connector/internal/progress"
	"nyala/connector/live"
	"nyala/connector/web"
	"nyala/ingest"
)

const (
	exportRetryMax = 5 * time.Minute
	writeGrace     = 10 * time.Second // a younger direct write is probably in progress, and is not listed
)

func (n *Node) jobSources(seeker *seek.Server) []job.Source {
	return []job.Source{
		n.newRebuilder().Jobs, n.restorer.Jobs, n.Eraser.Jobs, n.cleaner.Jobs, n.Replayer.Jobs, n.Backups.Jobs, n.exportJobs, seeker.Jobs,
		n.systemTables.gapJobs, n.unfinishedWrites,
	}
}

// exportJobs implements job.Source. Package lake tolerates two writers of an export.
func (n *Node) exportJobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, e := range n.Definition.At(view).Exports {
		t, ok := view.Table(e.Table)
		if !ok {
			continue
		}
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobExport, Key: job.KeyOf(e.Location()), Subject: e.Location(), Table: t.ID, Node: e.Node, Config: e,
			Every: e.Every, RetryMax: min(exportRetryMax, e.Every), Due: func() bool { return n.scheduler.Due(e) },
			Step: func(ctx context.Context, a *job.Attempt) error {
				return n.scheduler.Step(progress.With(ctx, &a.Meter), e)
			},
		})
	}
	return jobs
}

// writesExport reports whether this node is responsible for an export.
func (n *Node) writesExport(e configs.Export) bool {
	_, exists := n.Catalog.Snapshot().Table(e.Table)
	return exists && n.Jobs.Owns(e.Node)
}

// unfinishedWrites implements job.Source. No node can finish them, but they can be cancelled.
func (n *Node) unfinishedWrites(view *catalog.Snapshot) (jobs []job.Spec) {
	old := n.options.Now().Add(-writeGrace).UnixMicro()
	for _, t := range view.Tables {
		for _, w := range t.Writers {
			last, unfinished := w.Unfinished()
			if !unfinished || last.First > old && !view.Rebuilding(t.Name) { // its offsets start at the time it began
				continue
			}
			jobs = append(jobs, job.Spec{
				Kind: catalog.JobWrite, Key: catalog.WriteKey(t, w), Subject: t.Name, Table: t.ID,
				Detail: fmt.Sprintf("source %s must send sequence %d again", w.Name, last.Sequence),
				Cancel: catalog.CancelWrite{Table: t.ID, Writer: w.Name, Sequence: last.Sequence},
			})
		}
	}
	return jobs
}

// newBackups uses the node's own file system, so a backup is as private as the data directory.
func (n *Node) newBackups() (*backup.Service, *restore.Service) {
	o := backup.Options{
		System: n.System, Runner: n.Jobs, Replicas: n.Replicas, Peers: n.Peers, Definition: n.Definition, Now: n.Clocks.Now, Logger: n.log,
		Places: exportplace.Options{FS: n.options.FS, Env: os.LookupEnv}, Reached: n.options.Reached, Times: n.Clocks.Times,
		Order: n.fittestFirst, OptionsOf: n.ConnectorOptions,
	}
	return backup.New(o), &restore.Service{
		Options: o, Changes: &definition.Server{Keeper: n.Definition, System: n.System, Nodes: n.Cluster.Nodes, Logger: n.log},
		Writer:  ingest.TableWriter{Router: n.Router, Write: n.Router.WriteRows},
		Acquire: n.acquire, Release: n.Tablets.Budget().Release,
	}
}

func (n *Node) newDutyRecorder() *duty.Recorder {
	return &duty.Recorder{System: n.System, Definition: n.Definition, Tablets: n.Tablets, Backups: n.Backups.Status,
		Exports: n.scheduler.Status, Ready: n.Ready, Logger: n.log}
}

func (n *Node) newEraser(engines *live.Server) (*erase.Server, *erase.Cleaner) {
	caches := erase.Caches{
		{Name: "the files and manifests for engines", Clear: engines.Purge},
		{Name: "the examples of rejected records", Clear: n.Connectors.forgetExamples},
		{Name: "the damaged catalog", Clear: n.data.removeDamagedCatalog},
	}
	return &erase.Server{
		System: n.System, Reader: n.Reader, Scheduler: n.scheduler, Peers: n.Peers, Runner: n.Jobs, Nodes: n.Cluster.Nodes,
		Config: func() *configs.Config { return n.Definition.Now().Config }, Times: n.Clocks.Times, WriteRows: n.Router.WriteRows,
		Replicas: n.Replicas, Logger: n.log, Active: n.Definition.Active, OptionsOf: n.ConnectorOptions, Caches: caches,
		Wanted: n.Definition.Wanted, Replayer: n.Replayer,
		Compact: func(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet) error {
			_, err := n.Routes.RunOnLeader(ctx, view, t, routes.Compact)
			return err
		},
	}, &erase.Cleaner{Set: n.Replicas, Failures: n.failures, Caches: caches}
}

func (s *connectors) forgetExamples() error {
	for _, running := range s.All() {
		running.ForgetExamples()
	}
	return nil
}

// removeDamagedCatalog removes the file that openCatalog has set aside, with a rebuild's error in it.
func (d *dataDirectory) removeDamagedCatalog() error {
	dir := path.Join(d.dir, catalogDir)
	err := d.fs.Remove(path.Join(dir, catalog.File+catalog.DamagedSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, d.fs.SyncDir(dir))
}

func (n *Node) newRebuilder() *rebuild.Rebuilder {
	return &rebuild.Rebuilder{
		System: n.System, Reader: n.Reader, Logger: n.log, Acquire: n.acquire, Release: n.Tablets.Budget().Release,
		Writer:        ingest.TableWriter{Router: n.Router, Write: n.Router.WriteRows, EntryRows: n.options.EntryRows},
		FinishReplays: n.Replayer.Finish, BatchRows: n.options.EntryRows, Reached: n.options.Reached, Replicas: n.Replicas,
	}
}

// awaitsArchive implements lake.SchedulerOptions.Awaited.
func (n *Node) awaitsArchive(e configs.Export) bool {
	return n.Catalog.Snapshot().AwaitsArchive(e.Table, e.Location(), n.Clocks.Times())
}

// knownExport implements lake.SchedulerOptions.Known.
func (n *Node) knownExport(ctx context.Context, table, location string) (catalog.Export, error) {
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	view, err := n.System.Barrier(ctx, 0)
	if err != nil {
		return catalog.Export{}, fmt.Errorf("the catalog is unavailable: %w", err)
	}
	t, ok := view.Table(table)
	if !ok {
		return catalog.Export{}, web.NoTable(table)
	}
	e, known := view.ExportAt(t, location)
	if !known {
		_, err = n.System.Commit(ctx, catalog.NoteExport{Table: t.ID, Location: location})
	}
	return e, err
}

// noteExport implements lake.SchedulerOptions.Note.
func (n *Node) noteExport(ctx context.Context, s *export.Snapshot, note catalog.NoteExport) (err error) {
	view := n.Catalog.Snapshot()
	t, ok := view.TableByID(note.Table)
	if !ok || t.Name != s.Table || s.TableID != fmt.Sprintf("%s/%d", view.Cluster.ID, t.ID) {
		return fmt.Errorf("table %s was rebuilt, renamed or dropped during the export", s.Table)
	}
	ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
	defer cancel()
	note.Below = view.Due(t, n.Clocks.Times())
	_, err = n.System.Commit(ctx, note)
	return err
}
