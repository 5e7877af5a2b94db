package lake

// Compaction, which gives the same rows fewer files. It reads the export's own files, so it opens no
// sleeping tablet, and also serves the ranges that only an archive has.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/export"
	"nyala/store/schema"
)

const (
	// defaultCheapBytes is the size up to which rewriting a file costs about as much as writing any file.
	defaultCheapBytes = 1 << 20
	// smallShare is the part of the file size up to which a generation is merged while its tablet changes.
	smallShare = 8

	mergedLeast = 3 // generations that are worth a merge while their tablet changes
	mergedMax   = 8 // generations that are read at once; each holds a few pages of each column in memory

	// finishAgainAfter keeps a trickle of late rows from rewriting a large file in every other export.
	finishAgainAfter = 24 * time.Hour
	// finishedFilesMax is the number of full files for each bucket that one export writes to finish ranges.
	// Without a limit, the first export after an upgrade would hold back new rows for hours.
	finishedFilesMax = 4
)

// stage says how likely a tablet is to change again, and so how much its compaction may cost.
type stage int

const (
	stageOpen     stage = iota // its range has not ended
	stageLate                  // its range has ended, but it has changed since the last export
	stageFinished              // its range has ended, and it has not changed or is archived
	stageDue                   // the archive is about to take it over
)

// stageOf returns the stage of a tablet of the snapshot.
func (a *attempt) stageOf(t export.Tablet) stage {
	switch {
	case a.snapshot.Schema.Range == nil:
		return stageOpen
	case a.KeepDropped && t.Low < a.DueBelow:
		return stageDue
	case t.Low > a.endedThrough:
		return stageOpen
	case a.changed[t.ID]:
		return stageLate
	}
	return stageFinished
}

// findStages sets what stageOf needs, and the budget for finishing ranges.
func (a *attempt) findStages(ctx context.Context) error {
	s := a.snapshot
	var lows []int64 // of the ranges that have rows
	for _, t := range s.Tablets {
		fresh, dead, err := a.changesOf(ctx, t)
		if err != nil {
			return fmt.Errorf("tablet %d: %w", t.ID, err)
		}
		a.changed[t.ID] = fresh != 0 || dead != 0
		if fresh != 0 || len(a.last.Tablets[t.ID]) > 0 {
			lows = append(lows, t.Low)
		}
	}

	// A range of integers has ended once a later one has rows.
	if r := s.Schema.Range; r != nil {
		switch kind := s.Schema.Columns[r.Column].Type.Kind; {
		case kind == schema.Timestamp:
			a.endedThrough = s.Timestamp - r.Every
		case kind == schema.Date:
			a.endedThrough = s.Timestamp/(24*time.Hour).Microseconds() - r.Every
		case len(lows) > 0:
			a.endedThrough = slices.Max(lows) - 1
		}
	}

	// A purge should not wait for other work.
	if a.Purge == nil {
		buckets := 0
		for _, t := range s.Tablets {
			if t.Low == s.Tablets[0].Low {
				buckets++
			}
		}
		a.finishBytes = finishedFilesMax * a.FileBytes * int64(max(1, buckets))
	}
	return nil
}

// cheapBytes returns the size up to which a file is rewritten rather than kept beside a tiny one.
func (a *attempt) cheapBytes() int64 {
	return min(cmp.Or(a.CheapBytes, defaultCheapBytes), a.FileBytes/smallShare)
}

// needsCompaction reports whether compact has work in any of the tablets.
func (a *attempt) needsCompaction(tablets map[uint64][]generation) bool {
	needs := func(id uint64, at stage) bool {
		from, to := a.nextMerge(tablets[id], at)
		return from < to || slices.ContainsFunc(tablets[id], func(g generation) bool {
			return slices.ContainsFunc(g.Files, func(f file) bool { return a.losesDeletes(f, at) })
		})
	}
	return slices.ContainsFunc(a.snapshot.Tablets, func(t export.Tablet) bool { return needs(t.ID, a.stageOf(t)) }) ||
		slices.ContainsFunc(a.archived, func(id uint64) bool { return needs(id, stageFinished) })
}

// compact returns generations with the same rows as the given ones, which it does not modify.
func (a *attempt) compact(ctx context.Context, generations []generation, at stage) (_ []generation, err error) {
	generations = slices.Clone(generations)
	written := a.done.WrittenBytes
	copyRows := func(from ...generation) ([]file, error) {
		files, err := a.copyRows(ctx, nil, from...)
		for i := range files {
			files[i].Finished = at >= stageFinished
		}
		return files, err
	}

	for from, to := a.nextMerge(generations, at); from < to; from, to = a.nextMerge(generations, at) {
		merged := generation{After: generations[from].After}
		if merged.Files, err = copyRows(generations[from:to]...); err != nil {
			return nil, err
		}
		generations = slices.Replace(generations, from, to, merged)
	}

	for i, g := range generations {
		var files []file
		for _, f := range g.Files {
			copied := []file{f}
			if a.losesDeletes(f, at) {
				if copied, err = copyRows(generation{Files: copied}); err != nil {
					return nil, err
				}
			}
			files = append(files, copied...)
		}
		generations[i].Files = files
	}

	// The budget ends between tablets, because the next export would not rewrite a half finished one at once.
	if at == stageFinished {
		a.finishBytes -= a.done.WrittenBytes - written
	}
	return slices.DeleteFunc(generations, func(g generation) bool { return len(g.Files) == 0 }), nil
}

// nextMerge returns the generations [from, to) that should become one. They are none if from equals to.
func (a *attempt) nextMerge(generations []generation, at stage) (from, to int) {
	if at >= stageFinished {
		return a.looseRun(generations, at)
	}

	from = a.smallSuffix(generations, at)
	if len(generations)-from < mergedLeast {
		return 0, 0
	}
	return max(from, len(generations)-mergedMax), len(generations)
}

// looseRun returns neighbouring generations of a finished range that are not yet large, or are to be
// rewritten anyway. Of the longest runs it returns the smallest, so that the result of one merge is not
// read again by each of the next.
func (a *attempt) looseRun(generations []generation, at stage) (from, to int) {
	isLoose := func(g generation) bool {
		mustWait := slices.ContainsFunc(g.Files, func(f file) bool { return !a.mayFinish(f, at) })
		hasCleanFile := slices.ContainsFunc(g.Files, func(f file) bool { return f.Deletes == nil })
		return !mustWait && (2*sum(g).bytes < a.FileBytes || !hasCleanFile)
	}

	for start := range generations {
		end := start
		for end < len(generations) && end-start < mergedMax && isLoose(generations[end]) {
			end++
		}
		isLonger := end-start > to-from
		isSmaller := end-start == to-from && sum(generations[start:end]...).bytes < sum(generations[from:to]...).bytes
		if end-start > 1 && (isLonger || isSmaller) {
			from, to = start, end
		}
	}
	return from, to
}

// smallSuffix returns the index from which the generations of a changing tablet may be merged.
//
// A generation joins the newer ones once they are as large as it is. So the number of files, and that of
// the rewrites of a row, grow with the logarithm of the number of exports. Late rows are few, and would
// never catch up, so they also join any generation that is cheap to rewrite.
func (a *attempt) smallSuffix(generations []generation, at stage) int {
	from := len(generations)
	var newer int64
	for i, g := range slices.Backward(generations) {
		size := sum(g).bytes
		if size*smallShare > a.FileBytes {
			break
		}
		if size <= newer || (at == stageLate && size <= a.cheapBytes()) {
			from = i
		}
		newer += size
	}
	return from
}

// losesDeletes reports whether a file is to be rewritten without its dead rows.
func (a *attempt) losesDeletes(f file, at stage) bool {
	return f.Deletes != nil && (a.RewriteDeletes || (at >= stageFinished && a.mayFinish(f, at)))
}

// mayFinish reports whether a file of a finished range may be rewritten now.
func (a *attempt) mayFinish(f file, at stage) bool {
	if at == stageDue {
		return true
	}
	age := time.Duration(a.snapshot.Timestamp-f.Timestamp) * time.Microsecond
	isResting := f.Finished && f.Number != a.next.Number && f.Bytes > a.cheapBytes() && age < finishAgainAfter
	return a.finishBytes > 0 && !isResting
}
