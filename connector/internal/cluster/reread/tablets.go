package reread

// Looks up what the tablets have under the keys of decoded records.

import (
	"context"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/store/batch"
)

// keysPerLookup bounds for how long one lookup blocks a tablet's writes.
const keysPerLookup = 256

// Tablets looks up keys without waking a tablet.
type Tablets struct {
	Reader   *read.Reader
	Replicas *replicas.Set
}

// Stored is a key of a claim, with what its tablet knows of it. The last four fields are as in store.Deletes.
type Stored struct {
	ingest.ClaimedKey
	Tablet uint64

	Written        int64
	DeletedUntil   int64
	LowestAdmitted batch.Version
	LiveVersion    batch.Version
}

// Find looks up the keys of some claims. It omits those for which the table has no range.
func (t Tablets) Find(ctx context.Context, router *ingest.ClaimWriter, table string, claims []ingest.Claim) (list []Stored, _ error) {
	byTablet, err := router.AllKeysByTablet(ctx, table, claims)
	if err != nil {
		return nil, err
	}
	settled, err := t.Reader.Settle(ctx, table, 0, func(t *catalog.Table) []catalog.TabletID {
		return slices.DeleteFunc(slices.Clone(read.AllTablets(t)), func(id catalog.TabletID) bool { return byTablet[uint64(id)] == nil })
	})
	if err != nil {
		return nil, err
	}

	for _, id := range settled.Tablets {
		for claimed := range slices.Chunk(byTablet[uint64(id)], keysPerLookup) {
			found, err := t.findIn(ctx, id, settled.Timestamp, claimed)
			if err != nil {
				return nil, err
			}
			list = append(list, found...)
		}
	}
	return list, nil
}

func (t Tablets) findIn(ctx context.Context, tablet catalog.TabletID, at int64, claimed []ingest.ClaimedKey) ([]Stored, error) {
	keys := make([][]byte, len(claimed))
	for i, k := range claimed {
		keys[i] = k.Key
	}
	deletes, err := t.Replicas.Deletes(ctx, tablet, at, keys)
	if err != nil {
		return nil, err
	}

	list := make([]Stored, len(deletes.Until))
	for i, until := range deletes.Until {
		list[i] = Stored{ClaimedKey: claimed[i], Tablet: uint64(tablet), DeletedUntil: until}
		if deletes.Written != nil {
			list[i].Written = deletes.Written[i]
		}
		if deletes.LiveVersions != nil {
			list[i].LiveVersion = deletes.LiveVersions[i]
		}
		if deletes.Versions != nil {
			list[i].LowestAdmitted = deletes.Versions[i]
		}
	}
	return list, nil
}
