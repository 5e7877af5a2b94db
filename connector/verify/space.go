package verify

// The size of a run, and the disk space for its digests.

import (
	"context"
	"fmt"

	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/read"
	"nyala/store/batch"
)

const spaceRemedy = "free up space, use another node, or verify less with --since"

// plan counts the input, creates buckets for all digests, and checks that the disk can take them. The
// records alone would not do, because Kafka may have deleted most of them.
func (r *Run) plan(ctx context.Context) error {
	for _, id := range read.AllTablets(r.o.Table) {
		if r.o.count == nil {
			break
		}
		in, err := r.o.count(ctx, id)
		if err := each(in, err, func(b *batch.Batch) error { r.rows += int64(b.Rows); return nil }); err != nil {
			return fmt.Errorf("verify: table %s: tablet %d: %w", r.o.Table.Name, id, err)
		}
	}
	r.total = r.countEnded()
	for _, s := range r.sources {
		if r.ours(s.Source.Source) {
			r.total += length(r.window.inside(s.Source.Source, s.wanted))
		}
	}
	parts, ofRecords := r.digestsPerRecord(), r.total*r.rowsPerRecord()
	tallies := r.rows
	if r.o.count == nil {
		tallies = ofRecords
	}
	ofTally, ofValues := r.totals.sizes()
	r.buckets = newBuckets(&r.o, (ofRecords+max(r.rows, ofRecords))*parts+tallies*ofTally/loadedDigest, r.mayFold)
	r.buckets.totals = r.totals
	if r.byCell {
		parts = 1 // rows may be sparse, so only the checks of the buckets know more
	}
	need := (r.rows + max(r.total, min(r.rows, ofRecords))) * (parts*digestBytes + ofValues)
	if need < int64(r.buckets.limit) {
		return nil
	}
	return r.o.checkSpace(need)
}

func (r *Run) digestsPerRecord() int64 { return int64(1 + len(r.o.Kept) + len(r.expiry.columns)) }

func (o *Options) checkSpace(need int64) error {
	return diskspace.OfDir(o.FS, o.Dir, o.diskPercent).Check("the verification", need, spaceRemedy)
}
