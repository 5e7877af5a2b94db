package lake

// Compares a destination with what the catalog knows of it.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nyala/connector/catalog"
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

// checkHistory has all tablets rewritten if the last export belongs to a history that the cluster has lost,
// in a recovery or because a data directory was put back from a copy. Changes are found by counts, which
// cannot show that.
func (a *attempt) checkHistory(ctx context.Context) error {
	isAhead, err := a.recordStart(ctx)
	if err != nil || !isAhead {
		return err
	}

	// The ids of tablets no longer tell which ranges only the archive has.
	if a.last.Archive {
		return errors.New("the archive has a later export than this cluster has started, and may have rows that the cluster has lost " +
			"in a roll back or a recovery: export to another destination")
	}
	a.archived = nil
	a.repairAll()
	return nil
}

// recordStart tells the cluster's catalog of this export before anything is committed, and reports whether
// the catalog lacks the start of the last one.
func (a *attempt) recordStart(ctx context.Context) (isAhead bool, _ error) {
	if a.Start == nil || a.Frozen {
		return false, nil
	}

	// Earlier releases record no start, and a rebuild replaces all files.
	var continues int64
	if a.last.Format == pagedFormat && a.last.Schema >= a.snapshot.FirstSchema {
		continues = a.last.Timestamp
	}

	return a.Start(ctx, a.snapshot, a.table.UUID, continues)
}
