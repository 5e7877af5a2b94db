package lake

// Compares a destination with what the catalog knows of it.

import (
	"context"
	"errors"
	"fmt"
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

// findLostFiles has the export's tablets rewritten if they lack a file, while the table still has
// their rows. A lost file of an archived range is an error, and stays one after a release: the
// export then needs another destination.
func (a *attempt) findLostFiles(ctx context.Context) error {
	names, err := a.Place.List(ctx, dataDir)
	if err != nil {
		return err
	}
	slices.Sort(names)
	for id, generations := range a.last.Tablets {
		for name := range (&state{Tablets: map[uint64][]generation{id: generations}}).files() {
			if _, found := slices.BinarySearch(names, name[len(dataDir):]); found {
				continue
			}
			if slices.Contains(a.archived, id) {
				return fmt.Errorf("%w, so no range is dropped: restore %s; if it is lost, export to another destination",
					errMissing, a.Place.URI(name))
			}
			a.purged[id] = true
			a.done.RepairedTablets++
			break
		}
	}
	return nil
}

// checkStillThere fails if the destination was exchanged during the export. The commit would then
// refer to files that it lacks.
func (a *attempt) checkStillThere(ctx context.Context) error {
	name := claimName
	if a.last.Number > 0 {
		name = versionName(a.last.Number)
	}
	if _, err := place.Read(ctx, a.Place, name); err != nil {
		return fmt.Errorf("the destination has changed during the export: %w", err)
	}
	return nil
}
