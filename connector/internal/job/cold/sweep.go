package cold

// Compares a listing of a destination with the tablets, and deletes what is proven garbage.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/internal/job"
	"nyala/store"
)

// sweepJobs lists the jobs of each destination.
func (s *Service) sweepJobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, known := range view.ColdStoresInUse() {
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobSweep, Key: job.KeyOf(known.To), Subject: known.To, RetryMax: retryMax, Quiet: true, Work: coldstore.WorkSweep,
			Required: "replaced objects would stay, and missing ones would go unnoticed",
			Due: func() bool {
				return time.Duration(s.Clocks.Times().Timestamp-known.Listed)*time.Microsecond >= view.ListEvery(known) || known.Listed == 0
			},
			Step: func(ctx context.Context, a *job.Attempt) error { return s.sweepDestination(ctx, a, known.To) },
		})
		if len(known.Lost) > 0 {
			jobs = append(jobs, s.lostJob(known.To))
		}
	}
	return jobs
}

// folder is the directory of one tablet.
type folder struct {
	directory string // catalog.ColdDirectory.Name
	tablet    catalog.TabletID
}

func (f folder) compare(o folder) int {
	return cmp.Or(cmp.Compare(f.directory, o.directory), cmp.Compare(f.tablet, o.tablet))
}

// sweep is one pass over a destination, or over some of its directories.
type sweep struct {
	*Service
	to   string
	view *catalog.Snapshot // taken after the listing, so it has the tablet of each object, unless that was dropped
	// impatient is set by a purge, which waits for no grace.
	impatient bool

	objects map[folder][]place.Entry // by their base names
	unknown catalog.UnknownObjects

	buried  []folder                     // those that a tombstone has condemned
	surveys map[catalog.TabletID]*survey // of the tablets that exist
	folders map[catalog.TabletID]folder  // likewise
	doubts  []string                     // why objects stay that some replica has replaced
}

func (s *Service) newSweep(to string, impatient bool) *sweep {
	return &sweep{Service: s, to: to, impatient: impatient, objects: map[folder][]place.Entry{}, folders: map[catalog.TabletID]folder{}}
}

func (s *Service) sweepDestination(ctx context.Context, a *job.Attempt, to string) error {
	w, at := s.newSweep(to, false), s.Clocks.Times()
	a.Step("listing")
	if err := w.list(ctx, ""); err != nil {
		return err
	}
	a.Step("asking the replicas")
	if err := w.classify(ctx, true); err != nil {
		return err
	}
	lost, err := w.findLost(ctx)
	if err == nil && lost != nil { // at once, because the deletions may keep failing
		_, err = s.commit(ctx, catalog.NoteCold{To: to, Lost: lost})
	}
	if err != nil {
		return err
	}
	note := catalog.NoteCold{To: to, Listed: at.Timestamp, Unknown: w.unknown}
	if known, _ := w.view.ColdStore(to); !known.Disputed {
		a.Step("deleting")
		if err := w.deleteGarbage(ctx); err != nil {
			return err
		}
		if err := w.abortUploads(ctx); err != nil {
			return err
		}
		for _, t := range known.Tombstones {
			if t.IsSpent(at) {
				note.Forget = append(note.Forget, t.ID)
			}
		}
	}
	_, err = s.commit(ctx, note)
	return err
}

// list adds the objects of a table's directory, or of all for "".
func (w *sweep) list(ctx context.Context, directory string) error {
	depth := 1
	if directory == "" {
		depth++
	}
	entries, err := w.Cold.Walk(ctx, w.to, path.Join(w.Catalog.Snapshot().Cluster.ID, directory), depth)
	for _, e := range entries {
		full := path.Join(directory, e.Name)
		parts := strings.Split(full, "/")
		if parts[0] == "owner" {
			continue
		}
		if len(parts) != 3 || !store.IsColdFile(parts[2]) || !isTabletID(parts[1]) {
			w.noteUnknown(full, e.Size)
			continue
		}
		id, _ := strconv.ParseUint(parts[1], 10, 64)
		f := folder{parts[0], catalog.TabletID(id)}
		e.Name = parts[2]
		w.objects[f] = append(w.objects[f], e)
	}
	return err
}

func isTabletID(name string) bool {
	id, err := strconv.ParseUint(name, 10, 64)
	return err == nil && strconv.FormatUint(id, 10) == name
}

func (w *sweep) noteUnknown(name string, size int64) {
	w.unknown.Count, w.unknown.Bytes = w.unknown.Count+1, w.unknown.Bytes+size
	w.unknown.Example = cmp.Or(w.unknown.Example, name)
}

// classify finds out to whom each folder belongs, and surveys the tablets. With withoutObjects, it also surveys
// those that should have objects, but have none.
func (w *sweep) classify(ctx context.Context, withoutObjects bool) (err error) {
	if w.view, err = w.latest(ctx); err != nil {
		return err
	}
	known, _ := w.view.ColdStore(w.to)
	at := w.Clocks.Times()
	for _, f := range slices.SortedFunc(maps.Keys(w.objects), folder.compare) {
		buries := func(t catalog.Tombstone) bool { return t.Covers(f.directory, f.tablet) }
		condemns := func(t catalog.Tombstone) bool { return buries(t) && (w.impatient || t.IsDue(at)) }
		switch {
		case w.belongs(f):
			w.folders[f.tablet] = f
		case slices.ContainsFunc(known.Tombstones, condemns):
			w.buried = append(w.buried, f)
		case slices.ContainsFunc(known.Tombstones, buries), w.view.Stages(f.tablet), w.isOfOtherDestination(f):
		default:
			for _, e := range w.objects[f] {
				w.noteUnknown(fmt.Sprint(f.directory, "/", f.tablet, "/", e.Name), e.Size)
			}
		}
	}
	for _, table := range w.view.TablesIn(known) {
		for _, t := range w.view.Offloaded(table) {
			if withoutObjects {
				w.folders[t.ID] = folder{table.ColdDirectory.Name, t.ID}
			}
		}
	}
	var tablets []*catalog.Tablet
	for _, id := range slices.Sorted(maps.Keys(w.folders)) {
		t, _ := w.view.Tablet(id)
		tablets = append(tablets, t)
	}
	w.surveys = w.survey(ctx, w.view, tablets, false)
	return context.Cause(ctx)
}

// belongs reports whether a folder is the current one of a tablet that exists.
func (w *sweep) belongs(f folder) bool {
	t, exists := w.view.Tablet(f.tablet)
	if !exists {
		return false
	}
	table, ok := w.view.TableByID(t.Table)
	return ok && table.ColdDirectory.To == w.to && table.ColdDirectory.Name == f.directory
}

// isOfOtherDestination reports whether a folder belongs to another name of the same location, such as a link.
func (w *sweep) isOfOtherDestination(f folder) bool {
	return slices.ContainsFunc(w.view.Tables, func(t *catalog.Table) bool {
		return t.ColdDirectory.Name == f.directory && t.ColdDirectory.To != w.to
	})
}

// prove returns the garbage in the folder of a tablet. If only some replicas have replaced an object, it
// helps the others to catch up, and notes the doubt.
func (w *sweep) prove(ctx context.Context, id catalog.TabletID) (garbage []string) {
	v := w.surveys[id]
	var suspects []string
	for _, e := range w.objects[w.folders[id]] {
		if len(v.answers) == 0 || v.any(func(a *inventory) bool { return !a.Lists(e.Name) }) {
			suspects = append(suspects, e.Name)
		}
	}
	if len(suspects) == 0 || !w.impatient && !w.hasRested(v.tablet) {
		return nil
	}
	if v.tablet.Asleep == nil && v.failure == nil {
		v = w.survey(ctx, w.view, []*catalog.Tablet{v.tablet}, true)[id]
		w.surveys[id] = v
	}
	var stays []string
	lags := v.any(func(a *inventory) bool { return !a.Final })
	for _, name := range suspects {
		if v.proves(func(a *inventory) bool { return a.HasReplaced(name) }) {
			garbage = append(garbage, name)
		} else if len(v.answers) == 0 || v.any(func(a *inventory) bool { return a.HasHad(name) }) {
			stays = append(stays, name)
			lags = lags || v.any(func(a *inventory) bool { return a.Lists(name) })
		}
	}
	if len(stays) > 0 {
		w.doubt(ctx, v, len(stays), lags)
	}
	return garbage
}

// hasRested reports whether the grace has passed since a tablet last woke or went to sleep.
func (w *sweep) hasRested(t *catalog.Tablet) bool {
	table, _ := w.view.TableByID(t.Table)
	since := t.Woken
	if t.Asleep != nil {
		since = t.Asleep.Slept
	}
	return time.Duration(w.Clocks.Times().Timestamp-since)*time.Microsecond >= table.ColdDirectory.Grace
}

func (w *sweep) doubt(ctx context.Context, v *survey, objects int, lags bool) {
	why := "a read, an engine or a backup still uses them"
	switch {
	case v.failure != nil:
		why = v.failure.Error()
	case lags:
		why = "a replica is catching up"
	}
	if t := v.tablet; lags && v.failure == nil && t.Asleep != nil && !w.view.IsDropped(t) { // nothing else would wake it
		if err := w.wake(ctx, t); err != nil {
			why += ": " + err.Error()
		}
	}
	w.doubts = append(w.doubts, fmt.Sprintf("%d replaced objects of tablet %d in %s, because %s", objects, v.tablet.ID, w.to, why))
}

// deleteGarbage follows classify.
func (w *sweep) deleteGarbage(ctx context.Context) error {
	garbage := map[catalog.TabletID][]string{}
	for _, id := range slices.Sorted(maps.Keys(w.surveys)) {
		if names := w.prove(ctx, id); names != nil {
			garbage[id] = names
		}
	}
	if len(garbage)+len(w.buried) == 0 {
		return context.Cause(ctx)
	}
	w.reached(PointProven)
	later, err := w.claimToDelete(ctx, w.to)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(garbage)) {
		if !w.surveys[id].isCurrent(later) {
			w.doubts = append(w.doubts, fmt.Sprintf("replaced objects of tablet %d in %s, because its replicas are changing", id, w.to))
		} else if err := w.delete(ctx, w.folders[id], func(name string) bool { return slices.Contains(garbage[id], name) }); err != nil {
			return err
		}
	}
	for _, f := range w.buried {
		if err := w.delete(ctx, f, store.IsColdFile); err != nil {
			return err
		}
	}
	return nil
}

// abortUploads removes what interrupted uploads have left beside the objects that a later attempt has
// completed. Those names are no garbage, so these remains would stay for as long as their rows.
func (w *sweep) abortUploads(ctx context.Context) error {
	for _, id := range slices.Sorted(maps.Keys(w.surveys)) {
		f, files := w.folders[id], w.surveys[id].coldFiles()
		isComplete := func(name string) bool {
			return slices.ContainsFunc(files, func(c store.ColdFile) bool { return path.Base(c.Location) == name })
		}
		if !slices.ContainsFunc(w.objects[f], func(e place.Entry) bool { return e.Unfinished && isComplete(e.Name) }) {
			continue
		}
		if err := w.Cold.AbortUploads(ctx, w.to, w.pathOf(f), isComplete); err != nil {
			return err
		}
	}
	return nil
}

func (w *sweep) pathOf(f folder) string {
	return fmt.Sprint(w.view.Cluster.ID, "/", f.directory, "/", f.tablet)
}

func (w *sweep) delete(ctx context.Context, f folder, garbage func(name string) bool) error {
	err := w.Cold.Sweep(ctx, w.to, w.pathOf(f), garbage)
	w.reached(PointSwept)
	return err
}
