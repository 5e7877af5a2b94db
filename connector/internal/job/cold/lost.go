package cold

// Objects that a tablet needs, and that are missing or corrupt.

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/internal/job"
	"nyala/store"
)

// lostEvery is the interval at which lost objects are read again, to see whether they were repaired.
const lostEvery = 30 * time.Second

// objectArchived is the problem of an object in a storage class from which it must be restored before a read.
const objectArchived = "is archived"

// findLost compares the names, sizes and storage classes in the listing with the manifests. It follows surveyTablets.
func (w *sweep) findLost(ctx context.Context) (lost []catalog.LostObject, _ error) {
	for _, id := range slices.Sorted(maps.Keys(w.surveys)) {
		listed := w.objects[w.folders[id]]
		for _, f := range w.surveys[id].coldFiles() {
			if slices.Contains(listed, place.Entry{Name: path.Base(f.Location), Size: f.Size}) {
				continue
			}
			err := w.Cold.Touch(ctx, f) // it may have been uploaded since the listing
			if problem := coldstore.ProblemOf(err); problem != "" {
				lost = append(lost, catalog.LostObject{Tablet: id, Location: f.Location, Problem: problem})
			} else if place.NeedsRestore(err) {
				lost = append(lost, catalog.LostObject{Tablet: id, Location: f.Location, Problem: objectArchived})
			} else if err != nil {
				return nil, err
			}
			if len(lost) == catalog.LostObjectsMax {
				return lost, nil
			}
		}
	}
	return lost, nil
}

func (s *Service) lostJob(to string) job.Spec {
	return job.Spec{
		Kind: catalog.JobSweep, Key: job.KeyOf(to) + "-lost", Subject: "the lost objects in " + to, Every: lostEvery, RetryMax: retryMax,
		Required: "the status would name objects that were repaired",
		Step:     func(ctx context.Context, a *job.Attempt) error { return s.forgetRepaired(ctx, a.View, to) },
	}
}

// forgetRepaired removes the objects from the catalog's list that are intact again, or no longer needed.
func (s *Service) forgetRepaired(ctx context.Context, view *catalog.Snapshot, to string) error {
	known, _ := view.ColdStore(to)
	note := catalog.NoteCold{To: to}
	for _, o := range known.Lost {
		if !s.isLost(ctx, view, o) {
			note.Intact = append(note.Intact, o.Location)
		}
	}
	if note.Intact == nil {
		return nil
	}
	_, err := s.commit(ctx, note)
	return err
}

// isLost is true unless the opposite is certain.
func (s *Service) isLost(ctx context.Context, view *catalog.Snapshot, o catalog.LostObject) bool {
	t, exists := view.Tablet(o.Tablet)
	if !exists {
		return false
	}
	v := s.survey(ctx, view, []*catalog.Tablet{t}, false)[t.ID]
	files := v.coldFiles()
	if i := slices.IndexFunc(files, func(f store.ColdFile) bool { return f.Location == o.Location }); i >= 0 {
		table, _ := view.TableByID(t.Table)
		if _, isGivenUp := table.LossOf(o.Location); isGivenUp { // the request that decided it may have ended
			s.wakeToDrop(ctx, v)
			return true
		}
		return s.Cold.Verify(ctx, files[i]) != nil
	}
	return len(v.answers) == 0
}
