package rebuild

// The step of a plan that moves rescued values, and its comparison with the connectors' own decoders.

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/trial"
	"nyala/connector/internal/job/rescued"
	"nyala/ingest"
	"nyala/ingest/transform"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// planMoves completes Command.Rescued, and describes it.
func (p *Plan) planMoves(ctx context.Context, feeds []*feed) {
	feeds = slices.DeleteFunc(slices.Clone(feeds), func(f *feed) bool { return f.after.Rescue == "" })
	if len(feeds) == 0 {
		return
	}
	moves := cmp.Or(p.Command.Rescued, &catalog.RescuedMoves{})
	p.Command.Rescued = moves
	p.listMoves(feeds)
	if later := p.namesOf(moves.Unmoved); later != "" {
		p.note("column %s: rescued values stay as they are. To move them, run nyala apply --rebuild again afterwards", later)
	}
	var unproven []catalog.RescuedMove
	for _, f := range feeds {
		failed, err := f.compareMoves(ctx)
		if err != nil {
			p.reject(nil, "run the command again when the connector can read its topics",
				"its rescued values must be compared with the records of connector %s: %v", f.name, err)
			return
		}
		unproven = append(unproven, failed...)
	}
	const why = "column %s cannot take its rescued values, because no record shows that they convert as the connector's own do"
	const remedy = "seek back, so that the connector reads their records again"
	if unproven != nil && len(moves.Moved) == 0 && moves.Requested {
		p.reject(nil, remedy, why, p.namesOf(unproven))
	} else if unproven != nil {
		p.note(why+": "+remedy, p.namesOf(unproven))
	}
	for _, m := range unproven {
		m.Initial = nil // it may have the old type
		moves.Unmoved = append(moves.Unmoved, m)
	}
	p.noteMoves(feeds)
}

// listMoves finds the columns that may take rescued values.
func (p *Plan) listMoves(feeds []*feed) {
	old, to, moves := p.Table.Newest(), p.Command.Spec.Schema, p.Command.Rescued
	changes := make([]bool, len(to.Columns))
	for _, f := range feeds {
		settings := p.Command.Settings[f.name]
		before, after := rescued.OptionsOf(cmp.Or(p.Before[f.name], settings), old), rescued.OptionsOf(settings, to)
		for i, source := range p.Command.Sources {
			changes[i] = changes[i] || rescued.Changes(before, old.PositionOf(source.Column), after, i)
		}
	}
	for i, source := range p.Command.Sources {
		var m catalog.RescuedMove
		losesRule := false // a counter takes no values, so those from before it was added may remain
		if was := old.ByID(source.Column); was != nil {
			losesRule = was.Merge != "" && to.Columns[i].Merge == ""
			m, _ = p.Table.MoveInto(was)
			if !was.Nullable && m.Initial == nil && !was.Type.Nested() {
				continue // every row has its own value
			}
		}
		m.Column, m.WallClock = to.Columns[i].ID, false
		if changes[i] || moves.Requested && p.Pending[source.Column] {
			moves.Moved = append(moves.Moved, m)
		} else if p.Pending[source.Column] || losesRule {
			moves.Unmoved = append(moves.Unmoved, m)
		}
	}
}

func (p *Plan) noteMoves(feeds []*feed) {
	var into []catalog.RescuedMove
	for _, m := range p.Command.Rescued.Moved {
		name := p.Command.Spec.Schema.ByID(m.Column).Name
		if slices.ContainsFunc(feeds, func(f *feed) bool { return f.after.Rescue == name }) {
			p.note("the rescued values of dropped and hashed fields are deleted from column %s", name)
		} else {
			into = append(into, m)
		}
	}
	if into != nil {
		p.note("rescued values move into column %s, in the rows that have null or the column's first default", p.namesOf(into))
	}
	if into != nil && p.Outdated {
		p.note("that can undo a partial write of null or of the default, if release 0.4.0 or a connector without rescue made it: " +
			"repeat such writes first")
	}
}

func (p *Plan) namesOf(moves []catalog.RescuedMove) string {
	var names []string
	for _, m := range moves {
		names = append(names, p.Command.Spec.Schema.ByID(m.Column).Name)
	}
	return strings.Join(names, ", ")
}

// evidence counts the records whose value, if it is rescued and then moved, is what the connector reads.
type evidence struct{ equal, different int }

// compareMoves removes from the plan, and returns, the moves that the connector's records do not support.
func (f *feed) compareMoves(ctx context.Context) (failed []catalog.RescuedMove, _ error) {
	moves := f.Command.Rescued
	found, err := f.tryMoves(ctx, moves.Moved)
	if err != nil {
		return nil, err
	}
	var kept []catalog.RescuedMove
	for i, m := range moves.Moved {
		e, column := found[i], f.after.Schema.PositionOf(m.Column)
		if e.different > 0 && f.after.Schema.Columns[column].Type.Kind == schema.Timestamp && len(f.Command.Settings) == 1 {
			m.WallClock = true
			again, err := f.tryMoves(ctx, []catalog.RescuedMove{m})
			if err != nil {
				return nil, err
			}
			e = again[0]
		}
		if e.different > 0 || e.equal == 0 && (m.WallClock || rescued.Ambiguous(&f.after.Options, column)) {
			failed = append(failed, m)
		} else {
			kept = append(kept, m)
		}
	}
	moves.Moved = kept
	return failed, nil
}

// tryMoves decodes the newest records twice: as the connector will, and as if the columns did not exist.
// It moves the rescued values of the second, and compares. So it needs no record from before the change.
func (f *feed) tryMoves(ctx context.Context, moves []catalog.RescuedMove) ([]evidence, error) {
	found, topics := make([]evidence, len(moves)), f.Topics[f.name]
	seeing, blind := f.trialSettings(moves)
	movers, err := newMovers([]ingest.Settings{seeing}, &catalog.RescuedMoves{Moved: moves})
	if err != nil || len(moves) == 0 {
		return found, err
	}
	c := &converter{old: blind.Schema, movers: movers}
	for i := range blind.Schema.Columns {
		c.positions = append(c.positions, i)
	}
	for _, topic := range topics[:min(len(topics), trial.TopicsMax)] {
		records, schemas, err := f.sample(ctx, topic)
		if err != nil {
			return nil, err
		}
		old, errOld := try(ctx, blind, schemas, records)
		fresh, errFresh := try(ctx, seeing, schemas, records)
		if err := cmp.Or(errOld, errFresh); err != nil {
			return nil, err
		}
		for r := range records {
			rows, wanted := rowsOf(old, r), rowsOf(fresh, r)
			for n := 0; n < len(rows) && len(rows) == len(wanted); n++ {
				moved := oldRow{c, &old.Rows, rows[n]}.moveRescued()
				for i, m := range moves {
					column := blind.Schema.PositionOf(m.Column)
					if v, ok := moved[column]; ok && column != movers[0].column {
						found[i].add(&blind.Schema.Columns[column], v, fresh.Rows.Columns[column].Value(wanted[n]))
					}
				}
			}
		}
	}
	return found, nil
}

func (e *evidence) add(c *schema.Column, got, want schema.Value) {
	if got.Null == want.Null && bytes.Equal(c.AppendText(nil, got), c.AppendText(nil, want)) {
		e.equal++
	} else {
		e.different++
	}
}

// trialSettings returns the connector's new settings, and the same with no field for the columns. Both
// accept as many records as they can, and hash nothing, because a hashed field is never rescued.
func (f *feed) trialSettings(moves []catalog.RescuedMove) (seeing, blind ingest.Settings) {
	s := *f.after.Schema
	s.Columns = slices.Clone(s.Columns)
	seeing = f.after
	seeing.Schema, seeing.Transforms = &s, transform.Options{CloudEvents: f.after.Transforms.CloudEvents}
	seeing.RefuseUnknownFields, seeing.Evolve = false, false
	seeing.AcceptAnyTime()
	if recordformat.Of(seeing.Format).Delimited {
		seeing.CSV.Names = namesOfLine(&seeing.Options)
	}
	blind = seeing
	blind.Fields = map[string]string{}
	maps.Copy(blind.Fields, seeing.Fields)
	for _, m := range moves {
		if i := s.PositionOf(m.Column); seeing.Path(i) != nil {
			s.Columns[i].Nullable, s.Columns[i].Default = true, nil
			blind.Fields[s.Columns[i].Name] = "\x00" + s.Columns[i].Name
		}
	}
	s.Dropped, blind.DroppedColumns = nil, nil // a column may have the field of a dropped one
	return seeing, blind
}
