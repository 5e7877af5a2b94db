package catalog

// Rows that are permanently lost, and what the cluster records of them.

import "slices"

// HasLostAllReplicas reports whether each replica of a tablet is on a member that is gone. A node that is only
// down may still return with its data.
func (s *Snapshot) HasLostAllReplicas(t *Tablet) bool {
	return !slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.Voter && !s.IsGone(r.Member) })
}

// Loss is a rowset that a table has given up, because one of its objects in cold storage was lost, or a
// lost tablet whose rows may not all have returned as they were. It has no key or other value of a row,
// because a purge does not search it.
type Loss struct {
	At      Micros    `json:"at"`
	Tablet  TabletID  `json:"tablet"`  // as of then; a restore or a rebuild has other tablets and objects
	Objects [2]string `json:"objects"` // the locations of its Parquet file and its key file
	Rows    int64     `json:"rows"`    // those that were live

	// A replaced tablet has these instead of Objects and Rows. How many rows it lacks is unknown.
	Part      string `json:"part,omitempty"`      // as in Replacement
	Directory string `json:"directory,omitempty"` // where it may have left objects in cold storage
	Reordered bool   `json:"reordered,omitempty"` // its rows may have the values of older records, instead of being absent
}

// IsTablet reports whether the loss is that of a replaced tablet.
func (l Loss) IsTablet() bool { return l.Part != "" }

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
	c.addLoss(&next, Loss{Tablet: t.ID, Objects: cmd.Objects, Rows: cmd.Rows})
	return c.withTable(&next)
}

// addLoss records a loss as of now, in a table that is in no view yet.
func (c *change) addLoss(next *Table, loss Loss) {
	loss.At = c.now
	next.Losses = append(slices.Clip(next.Losses), loss)
	next.Forgotten = max(next.Forgotten, c.now) // an earlier read would lack the rows
	if next.Schema.VersionColumn() >= 0 {
		next.Provenance.Expired = max(next.Provenance.Expired, c.now) // the tablet forgets its delete markers
	}
}

// LossOf finds the loss that has an object.
func (t *Table) LossOf(object string) (Loss, bool) {
	i := slices.IndexFunc(t.Losses, func(l Loss) bool { return !l.IsTablet() && slices.Contains(l.Objects[:], object) })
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

// OwnLosses lists the losses of a table, except those that a rebuild has passed on to its successor.
func (s *Snapshot) OwnLosses(t *Table) []Loss {
	if !t.Retired {
		return t.Losses
	}
	return slices.DeleteFunc(slices.Clone(t.Losses), func(l Loss) bool {
		return slices.ContainsFunc(s.Tables, func(o *Table) bool { return !o.Retired && slices.Contains(o.Losses, l) })
	})
}

// LostTablets returns the number of the table's lost tablets that may lack rows.
func (t *Table) LostTablets() int { return t.countLostTablets(false) }

// ReorderedTablets returns the number of those whose rows may have the values of older records.
func (t *Table) ReorderedTablets() int { return t.countLostTablets(true) }

func (t *Table) countLostTablets(reordered bool) (tablets int) {
	for _, l := range t.Losses {
		if l.IsTablet() && l.Reordered == reordered {
			tablets++
		}
	}
	return tablets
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
		if l.Tablet == id && !l.IsTablet() {
			locations = append(locations, l.Objects[0])
		}
	}
	return locations
}

// forget records that a range was deleted, in a table that is in no view yet. The range may have been
// dropped before the last Loss or Refill.
func (t *Table) forget(dropped Micros) {
	t.Forgotten = max(dropped, t.Refill.Began, t.Refill.Ended)
	if n := len(t.Losses); n > 0 {
		t.Forgotten = max(t.Forgotten, t.Losses[n-1].At)
	}
}
