package lake

// Compares a destination with what the catalog knows of it.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
)

var errMissing = errors.New("the archive is missing or incomplete")

// missing returns errMissing with its cause and remedy.
func missing(table string, known catalog.Export, cause string) error {
	return fmt.Errorf("%w, so no range is dropped: %s. Mount or restore the volume that has it; "+
		"if it is lost, run nyala table release-archive %s %s", errMissing, cause, table, known.Location)
}

// checkArchive fails unless t has the last commit of the archive, if known is one. known must have
// been read before t.
func checkArchive(table string, known catalog.Export, t *iceberg.Table) error {
	if len(t.Snapshots) == 0 {
		return checkCopy(table, known, "", 0)
	}
	return checkCopy(table, known, t.UUID, t.Snapshots[len(t.Snapshots)-1].ID)
}

// checkCopy is checkArchive for either format. at is the timestamp of the destination, or 0 if it is empty.
func checkCopy(table string, known catalog.Export, uuid string, at int64) error {
	last := time.UnixMicro(int64(known.At)).UTC().Format(time.RFC3339)
	switch {
	case !known.Archive:
		return nil
	case at == 0:
		return missing(table, known, "the destination is empty, but was written at "+last)
	case known.UUID != "" && uuid != known.UUID:
		return missing(table, known, "the destination has another copy than the one written at "+last)
	case at < int64(known.At):
		return missing(table, known, "the destination is older than the export of "+last)
	}
	return nil
}

// listFiles returns the names of all files in the folders of the table.
func (a *attempt) listFiles(ctx context.Context) (map[string]bool, error) {
	found := map[string]bool{}
	for _, dir := range []string{metadataDir, dataDir} {
		names, err := a.Place.List(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			found[dir+name] = true
		}
		a.progress()
	}
	return found, nil
}

// findLostFiles has the export's tablets rewritten if they lack a file, while the table still has
// their rows. A lost file of an archived range is an error, and stays one after a release: the
// export then needs another destination.
func (a *attempt) findLostFiles(ctx context.Context) error {
	lostForGood := func(name string) error {
		return fmt.Errorf("%w, so no range is dropped: restore %s; if it is lost, export to another destination",
			errMissing, a.Place.URI(name))
	}

	// A lost page may have had files of any tablet, also of an archived one.
	if len(a.last.lostPages) > 0 {
		if a.last.Archive || a.KeepDropped {
			return lostForGood(a.last.lostPages[0])
		}
		for _, t := range a.snapshot.Tablets {
			a.purged[t.ID] = true
		}
		a.done.RepairedTablets += len(a.snapshot.Tablets)
	}

	found, err := a.listFiles(ctx)
	if err != nil {
		return err
	}
	isLost := func(name string) bool { return !found[name] }
	for _, p := range a.last.pages {
		a.lostManifests[p.name] = slices.ContainsFunc(p.names(), isLost)
	}
	for _, f := range sortedValues(a.last.pagedFiles()) {
		for _, l := range f.withDeletes() {
			switch {
			case !isLost(l.Name):
			case slices.Contains(a.archived, f.Tablet):
				return lostForGood(l.Name)
			case !a.purged[f.Tablet]:
				a.purged[f.Tablet] = true
				a.done.RepairedTablets++
			}
		}
	}
	return nil
}

// checkIntact fails unless the destination has the commit, and all files of its snapshot. The destination
// may have been exchanged during the export, or another program may have removed a file.
func (a *attempt) checkIntact(ctx context.Context) error {
	found, err := a.listFiles(ctx)
	if err != nil {
		return err
	}
	if found[versionName(a.next.Number+1)] { // its writer removes the files that it does not need
		return errConcurrentExport
	}

	commit := a.pending[len(a.pending)-1]
	needed := []string{claimName, versionName(commit.number), a.listName(), metadataDir + a.prefix + stateSuffix}
	for _, name := range slices.AppendSeq(needed, maps.Keys(a.next.used())) {
		if !found[name] {
			return fmt.Errorf("the destination has changed during the export: %s is missing", a.Place.URI(name))
		}
	}

	stored, err := place.Read(ctx, a.Place, versionName(commit.number))
	if err == nil && !bytes.Equal(stored, commit.metadata) {
		return fmt.Errorf("the destination has changed during the export: %s was replaced", a.Place.URI(versionName(commit.number)))
	}
	return err
}
