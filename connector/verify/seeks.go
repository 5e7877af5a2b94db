package verify

// The runs of a connector that seeks have ended.
//
// Each is read again with its own settings. Its digests count as earlier records of the same
// source, so the usual rules decide which row must have won, also in the middle of a rewind.

import (
	"context"
	"net/http"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

// endedRun is an ended run, with the options that it had.
type endedRun struct {
	catalog.EndedRun
	options ingest.Options
}

// runShift is where the number of a run, counted from the oldest one kept, starts in a digest's
// offset.
const runShift = 58

// splitOffset separates a digest's offset from its run.
func splitOffset(ordered int64) (run int, offset int64) {
	return int(ordered >> runShift), ordered & (1<<runShift - 1)
}

// countEnded prepares the sources for their ended runs, and returns how many offsets those read.
func (r *Run) countEnded() (total int64) {
	for i := range r.sources {
		s := &r.sources[i]
		s.base = int64(len(r.o.ended[s.Connector])) << runShift
	}
	for _, runs := range r.o.ended {
		for _, run := range runs {
			for _, span := range run.Read {
				total += length(r.window.inside(span.Source(run.options.Name), offsets.Range{First: span.First, Next: span.Limit}))
			}
		}
	}
	return total
}

// readEnded adds the digests of a connector's n-th ended run.
func (r *Run) readEnded(ctx context.Context, run endedRun, n int) error {
	r.checkSkips(run)
	parts := map[offsets.Source]*source{}
	var wanted []ingest.RereadSource
	for _, span := range run.Read {
		id, read := span.Source(run.options.Name), offsets.Range{First: span.First, Next: span.Limit}
		i := r.index[id]
		parts[id] = &source{Source: Source{Source: id, Begun: span.First, CompleteBelow: span.Next}, base: int64(n) << runShift,
			gaps: r.sources[i].gaps}
		parts[id].Copied = r.o.Table.CopiedBelow(run.Versions, id)
		wanted = append(wanted, ingest.RereadSource{Source: id, Wanted: read, Floor: parts[id].Copied})
		if run.Versions == nil {
			parts[id].gone, parts[id].Copied = read.Next-read.First, read.Next
			r.evidence[i].merge(evidence{inserts: true, upserts: true, deletes: true})
		}
	}
	if run.Versions != nil && len(wanted) > 0 {
		reader, err := ingest.OpenReread(ctx, ingest.RereadOptions{Connector: run.options, Schema: r.o.Table.Schema, Sources: wanted,
			FetchBytes: int(r.o.MemoryBytes / 5)})
		if err != nil {
			return err
		}
		defer reader.Close()
		for _, f := range reader.Sources() {
			part := parts[f.Source]
			part.topic, part.compact = f.Topic, f.Compacted
			part.gone = f.Wanted.Next - f.Wanted.First - (f.Found.Next - f.Found.First)
			r.evidence[r.index[f.Source]].merge(evidenceOf(reader))
		}
		of := func(id offsets.Source) *source { return parts[id] }
		r.window.narrow(reader, run.options, of)
		if err := r.readRecords(ctx, reader, of); err != nil {
			return err
		}
	}
	for id, part := range parts {
		s := &r.sources[r.index[id]]
		r.noteGone(part)
		s.ended = append(s.ended, part)
	}
	for _, lost := range run.Lost { // like compaction, a truncation removes records that are not the oldest
		i := r.index[lost.Source(run.options.Name)]
		r.sources[i].holes += lost.Limit - lost.First
		r.evidence[i].holes = true
	}
	return nil
}

func (e *evidence) merge(o evidence) {
	e.inserts, e.upserts, e.deletes = e.inserts || o.inserts, e.upserts || o.upserts, e.deletes || o.deletes
}

// noteGone records that Kafka has deleted records of one run. They are older than all remaining
// ones, unless the run stopped short of an earlier run.
func (r *Run) noteGone(part *source) {
	i := r.index[part.Source.Source]
	if part.gone > 0 {
		e := &r.evidence[i]
		e.lost = true
		e.holes = e.holes || slices.ContainsFunc(r.sources[i].ended, func(o *source) bool { return o.CompleteBelow > part.CompleteBelow })
	}
}

// mayBeGone reports whether Kafka may have deleted the record at an offset after a run read it.
func (s *source) mayBeGone(offset int64) bool {
	return s.holes > 0 || offset >= s.Begun && offset < s.Begun+s.gone ||
		slices.ContainsFunc(s.ended, func(part *source) bool { return part.mayBeGone(offset) })
}

// checkSkips checks that nyala.gaps lists what a seek skipped.
func (r *Run) checkSkips(run endedRun) {
	for _, skip := range run.Skipped {
		i := r.index[skip.Source(run.options.Name)]
		if !slices.Contains(r.sources[i].skips, offsets.Range{First: skip.First, Next: skip.Next}) {
			r.differ(found{kind: api.MissingGap, source: int(i), offset: skip.First})
		}
	}
}

// addEnded adds the ended runs and skips of a source to its summary.
func (s *source) addEnded(v *api.VerifiedSource, lost int64) {
	gone := s.gone
	for _, part := range s.ended {
		v.Skipped = max(0, v.Skipped-max(0, v.Begun-part.Begun))
		v.Begun, v.First = min(v.Begun, part.Begun), min(v.First, part.Begun+part.gone)
		v.NothingFrom = max(v.NothingFrom, part.CompleteBelow)
		v.Records, v.DeadLetters, v.Compacted = v.Records+part.records, v.DeadLetters+part.letters, v.Compacted+part.holes
		gone += part.gone
	}
	v.Gone, v.Gaps = max(0, gone-lost), v.Gaps+s.outside
	for _, skip := range s.skips {
		v.Gaps += skip.Next - skip.First
	}
}

// optionsAt returns the options of a connector's n-th run, which may be the current one.
func (r *Run) optionsAt(c ingest.Options, n int) ingest.Options {
	if runs := r.o.ended[c.Name]; n < len(runs) {
		return runs[n].options
	}
	return c
}

// endedRuns lists the ended runs by connector.
func (s *Server) endedRuns(view *catalog.Snapshot, connectors []ingest.Options) map[string][]endedRun {
	out := map[string][]endedRun{}
	for _, o := range connectors {
		if k, ok := view.Connector(o.Name); ok {
			for _, run := range k.Ended {
				out[o.Name] = append(out[o.Name], endedRun{run, s.InRun(o, view, run)})
			}
		}
	}
	return out
}

// checkRuns fails if a seek has moved a connector since its options were taken.
func checkRuns(view *catalog.Snapshot, connectors []ingest.Options) error {
	for _, o := range connectors {
		if view.RunOf(o.Name) != o.Run {
			return web.Errorf(http.StatusConflict, "settings_changing", "a seek has moved connector %s in the meantime: try again", o.Name)
		}
	}
	return nil
}
