package catalog

// The shares into which the first pass of a rebuild is divided, so that all nodes copy.

import "slices"

// Shares have each old tablet with rows once. They need featureRebuildShares.
type Shares []Share

// Share is the old tablets that one node copies, under a source of its own in the new ledgers.
type Share struct {
	Node      string     `json:"node"`    // while that is not eligible, the catalog's leader copies them
	Tablets   []TabletID `json:"tablets"` // ascending
	Rows      int64      `json:"rows"`
	Abandoned bool       `json:"abandoned,omitempty"` // its node made no progress, so the catalog's leader copies them
	CopyPosition
}

// CopyPosition is how far some tablets are copied. The first three fields are as in Pass.
type CopyPosition struct {
	Tablet TabletID `json:"tablet"`
	First  int64    `json:"first"`
	Next   int64    `json:"next"`
	Done   bool     `json:"done"`
}

// ShareAdvance replaces the position of a share if it is still From.
type ShareAdvance struct {
	Index   int          `json:"index"`
	From    CopyPosition `json:"from"`
	To      CopyPosition `json:"to"`
	Abandon bool         `json:"abandon,omitempty"`
}

// Unfinished counts the shares that are not copied yet.
func (s Shares) Unfinished() (n int) {
	for _, share := range s {
		if !share.Done {
			n++
		}
	}
	return n
}

// Copied returns the number of rows that the first pass has copied so far.
func (r *Rebuild) Copied() int64 {
	rows := r.Pass.Next
	for _, s := range r.Shares {
		rows += s.Next
	}
	return rows
}

func (c *change) advanceShare(r Rebuild, a ShareAdvance) Result {
	if a.Index < 0 || a.Index >= len(r.Shares) || r.Shares[a.Index].CopyPosition != a.From {
		return reject(Stale, "share %d of the rebuild has advanced", a.Index)
	}
	r.Shares = slices.Clone(r.Shares)
	r.Shares[a.Index].CopyPosition = a.To
	if a.Abandon {
		r.Shares[a.Index].Abandoned = true
	}
	c.edit().Rebuild = &r
	return c.done()
}
