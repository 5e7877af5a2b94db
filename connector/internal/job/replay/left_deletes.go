package replay

// The deletes that a replay has left because of a newer row. The later dead letters of their keys must stay too.

import (
	"context"

	"nyala/ingest"
	"nyala/store/batch"
)

// leftDeletesMax bounds the memory of leftDeletes to about 10 MB.
const leftDeletesMax = 1 << 18

// leftDeletes has the keys of those deletes. It never forgets one: beyond its limit, it takes every key for one.
type leftDeletes struct {
	keys  map[keyID]bool
	limit int
}

func (d leftDeletes) add(id keyID) {
	if !d.isFull() {
		d.keys[id] = true
	}
}

func (d leftDeletes) isFull() bool { return len(d.keys) >= d.limit }

func (d leftDeletes) mayHave(k storedKey) bool { return d.keys[k.id] || d.isFull() }

// noteRejectedDeletes adds the deletes that were accepted when they were judged, but whose tablets have found a
// newer row.
func (r *Replay) noteRejectedDeletes(ctx context.Context, table string, claims []ingest.Claim, outcomes []ingest.ClaimOutcome) error {
	var rejected []ingest.Claim
	for i, claim := range claims {
		if claim.Op == batch.Delete && outcomes[i] == ingest.ClaimDeleted {
			rejected = append(rejected, claim)
		}
	}
	if len(rejected) == 0 {
		return nil
	}

	byTablet, err := r.writer.AllKeysByTablet(ctx, table, rejected)
	for tablet, keys := range byTablet {
		for _, k := range keys {
			r.leftDeletes.add(idOf(tablet, k.Key))
		}
	}
	return err
}
