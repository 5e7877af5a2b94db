package cold

// Lists a destination, and finds out to which tablet each object belongs.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/coldmanifest"
	"nyala/store"
)

// folder is the directory of one tablet.
type folder struct {
	directory string // catalog.ColdDirectory.Name
	tablet    catalog.TabletID
}

func (f folder) compare(o folder) int {
	return cmp.Or(cmp.Compare(f.directory, o.directory), cmp.Compare(f.tablet, o.tablet))
}

// String is the path below the cluster's prefix.
func (f folder) String() string { return fmt.Sprint(f.directory, "/", f.tablet) }

// object is all that a listing shows under one name: a file, its old versions, and its unfinished uploads.
type object struct {
	name    string
	bytes   int64
	onlyOld bool // it was deleted, but a versioned bucket keeps it
}

// objectsOf joins the entries with the same name.
func objectsOf(entries []place.Entry) (objects []object) {
	byName := func(a, b place.Entry) int { return cmp.Compare(a.Name, b.Name) }
	for _, e := range slices.SortedFunc(slices.Values(entries), byName) {
		if len(objects) == 0 || objects[len(objects)-1].name != e.Name {
			objects = append(objects, object{name: e.Name, onlyOld: true})
		}
		last := &objects[len(objects)-1]
		last.bytes += e.Size
		last.onlyOld = last.onlyOld && e.Old
	}
	return objects
}

// list adds the objects of a table's directory, or of all for "".
func (w *sweep) list(ctx context.Context, directory string) error {
	depth := 1
	if directory == "" {
		depth++
	}
	entries, err := w.walk(ctx, directory, depth)

	var misplaced []place.Entry
	for _, e := range entries {
		e.Name = path.Join(directory, e.Name)
		parts := strings.Split(e.Name, "/")
		switch {
		case parts[0] == "owner":
		case len(parts) == 3 && isTabletID(parts[1]) && (store.IsColdFile(parts[2]) || parts[2] == coldmanifest.Name):
			id, _ := strconv.ParseUint(parts[1], 10, 64)
			f := folder{parts[0], catalog.TabletID(id)}
			e.Name = parts[2]
			w.objects[f] = append(w.objects[f], e)
		default:
			misplaced = append(misplaced, e)
		}
	}
	w.unknown = append(w.unknown, objectsOf(misplaced)...)
	return err
}

// walk lists a directory below the cluster's prefix. It continues without the old versions if they are hidden.
func (w *sweep) walk(ctx context.Context, directory string, depth int) ([]place.Entry, error) {
	entries, err := w.Cold.Walk(ctx, w.to, path.Join(w.Catalog.Snapshot().Cluster.ID, directory), depth)
	if errors.Is(err, place.ErrVersionsHidden) {
		w.versionsHidden = err.Error()
		return entries, nil
	}
	return entries, err
}

func isTabletID(name string) bool {
	id, err := strconv.ParseUint(name, 10, 64)
	return err == nil && strconv.FormatUint(id, 10) == name
}

// surveyTablets follows the listing. It asks the replicas of the tablets with objects and, after a listing of the
// entire destination, also of those that should have objects.
func (w *sweep) surveyTablets(ctx context.Context) (err error) {
	if w.view, err = w.latest(ctx); err != nil {
		return err
	}
	w.known, _ = w.view.ColdStore(w.to)

	for f := range w.objects {
		if w.belongs(f) {
			w.folders[f.tablet] = f
		}
	}
	for _, table := range w.view.TablesIn(w.known) {
		for _, t := range w.view.Offloaded(table) {
			if w.directories == nil {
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
	w.at = w.Clocks.Times()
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
