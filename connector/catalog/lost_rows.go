package catalog

// Rows that are permanently lost, and what the cluster records of them.

import "slices"

// FeatureLostRows: a backup may lack a damaged table, a table may give up a rowset, and a tablet has a
// manifest in cold storage.
const FeatureLostRows Feature = "incomplete backups, dropped rowsets and manifests in cold storage"

// HasLostAllReplicas reports whether each replica of a tablet is on a member that is gone. A node that is only
// down may still return with its data.
func (s *Snapshot) HasLostAllReplicas(t *Tablet) bool {
	return !slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Voter && !s.IsGone(r.Member) })
}

// Loss is a rowset that a table has given up, because one of its objects in cold storage was lost. It has
// no key or other value of a row, because a purge does not search it.
type Loss struct {
	At      Micros    `json:"at"`
	Tablet  TabletID  `json:"tablet"`  // as of then; a restore or a rebuild has other tablets and objects
	Objects [2]string `json:"objects"` // the locations of its Parquet file and its key file
	Rows    int64     `json:"rows"`    // those that were live
}

// GiveUpRowSet records a Loss, which makes the tablet drop the rowset. The proposer must have proven that an
// object is lost.
type GiveUpRowSet struct {
	Tablet  TabletID  `json:"tablet"`
	Objects [2]string `json:"objects"`
	Rows    int64     `json:"rows"`
}

// Kind implements Command.
func (GiveUpRowSet) Kind() Kind { return KindGiveUpRowSet }

func (cmd GiveUpRowSet) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok || t.ID == SystemTablet {
		return reject(TabletNotFound, "there is no tablet %d", cmd.Tablet)
	}
	table, _ := c.view().TableByID(t.Table)
	if _, recorded := table.LossOf(cmd.Objects[0]); recorded {
		return c.unchanged()
	}

	next := *table
	next.Losses = append(slices.Clip(next.Losses), Loss{c.now, t.ID, cmd.Objects, cmd.Rows})
	next.Forgotten = max(next.Forgotten, c.now) // an earlier read would lack the rows
	if table.Schema.VersionColumn() >= 0 {
		next.Provenance.Expired = max(next.Provenance.Expired, c.now) // the tablet forgets its delete markers
	}
	return c.withTable(&next)
}

// LossOf finds the loss that has an object.
func (t *Table) LossOf(object string) (Loss, bool) {
	i := slices.IndexFunc(t.Losses, func(l Loss) bool { return slices.Contains(l.Objects[:], object) })
	if i < 0 {
		return Loss{}, false
	}
	return t.Losses[i], true
}

// LostRows returns the number of rows that the table has given up.
func (t *Table) LostRows() (rows int64) {
	for _, l := range t.Losses {
		rows += l.Rows
	}
	return rows
}

// GivenUp returns the locations of the Parquet files whose rowsets a tablet must drop, or has dropped.
func (s *Snapshot) GivenUp(id TabletID) (locations []string) {
	t, ok := s.Tablet(id)
	if !ok {
		return nil
	}
	table, ok := s.TableByID(t.Table)
	if !ok {
		return nil
	}
	for _, l := range table.Losses {
		if l.Tablet == id {
			locations = append(locations, l.Objects[0])
		}
	}
	return locations
}

// forget records that a range was deleted, in a table that is in no view yet. The range may have been
// dropped before the last Loss.
func (t *Table) forget(dropped Micros) {
	t.Forgotten = dropped
	if n := len(t.Losses); n > 0 {
		t.Forgotten = max(dropped, t.Losses[n-1].At)
	}
}
