package cold

// Decides for each listed object whether it is in use, garbage, or unknown.

import (
	"context"
	"maps"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/coldmanifest"
)

// garbage is an object that was replaced or dropped.
type garbage struct {
	object
	since, due catalog.Micros // the start and the end of its grace
	buried     bool           // a tombstone covers it; otherwise its tablet has replaced it

	// Once it is due, either it is proven, or a doubt says why not. If its deletion fails, refusal says why.
	proven         bool
	doubt, refusal string
}

// judge follows surveyTablets. Afterwards each object that is in neither w.garbage nor w.unknown is in use.
func (w *sweep) judge(ctx context.Context) {
	w.remembered = remember(w.known)
	for _, f := range slices.SortedFunc(maps.Keys(w.objects), folder.compare) {
		objects := objectsOf(w.objects[f])
		tombstone := slices.IndexFunc(w.known.Tombstones, func(t catalog.Tombstone) bool { return t.Covers(f.directory, f.tablet) })
		switch {
		case w.belongs(f):
			w.judgeTablet(ctx, f, slices.DeleteFunc(objects, func(o object) bool { return o.name == coldmanifest.Name }))
		case tombstone >= 0:
			w.bury(f, objects, w.known.Tombstones[tombstone])
		case w.view.Stages(f.tablet), w.isOfOtherDestination(f):
		default:
			w.addUnknownFolder(f, objects)
		}
	}
}

func (w *sweep) addUnknown(f folder, o object) {
	o.name = f.String() + "/" + o.name
	w.unknown = append(w.unknown, o)
}

// addStray is addUnknown for an object that could later be taken for garbage.
func (w *sweep) addStray(f folder, o object) {
	account := w.accountOf(f.directory)
	account.Strays = append(account.Strays, keyOf(f, o.name))
	w.addUnknown(f, o)
}

// addUnknownFolder adds the objects of a tablet that the catalog lacks. In the directory of a table they are
// strays, because a catalog that has returned to an older state gives the tablet's id to another one.
func (w *sweep) addUnknownFolder(f folder, objects []object) {
	isOfTable := slices.ContainsFunc(w.view.TablesIn(w.known), func(t *catalog.Table) bool { return t.ColdDirectory.Name == f.directory })
	for _, o := range objects {
		if isOfTable {
			w.addStray(f, o)
		} else {
			w.addUnknown(f, o)
		}
	}
}

func (w *sweep) bury(f folder, objects []object, t catalog.Tombstone) {
	for _, o := range objects {
		if w.remembered.strays[keyOf(f, o.name)] { // the tombstone is only for the rows that the table had
			w.addStray(f, o)
			continue
		}

		g := &garbage{object: o, since: t.At, due: t.At + catalog.Micros(t.Grace.Microseconds()), buried: true}
		g.proven = w.isPurged(f) || t.IsDue(w.at)
		if !g.proven && g.due <= w.at.Timestamp {
			g.doubt = "the retention clock is behind"
		}
		w.garbage[f] = append(w.garbage[f], g)
	}
}

// judgeTablet judges the objects of a tablet that exists.
func (w *sweep) judgeTablet(ctx context.Context, f folder, objects []object) {
	v := w.surveys[f.tablet]
	table, _ := w.view.TableByID(v.tablet.Table)
	grace := catalog.Micros(table.ColdDirectory.Grace.Microseconds())

	isSilent := len(v.answers) == 0
	hasDiverged := w.known.AwaitsMarks() || w.remembered.unmarked[f.tablet]
	if isSilent && hasDiverged {
		account := w.accountOf(f.directory)
		account.Unmarked = append(account.Unmarked, f.tablet)
	}

	var due []*garbage
	for _, o := range objects {
		key := keyOf(f, o.name)
		since, wasReplaced := w.remembered.replaced[key]
		isListed := v.any(func(a *inventory) bool { return a.Lists(o.name) })
		isReplaced := v.any(func(a *inventory) bool { return a.HasHad(o.name) })
		isAhead := v.failure == nil && !v.any(func(a *inventory) bool { return !a.IsAhead(o.name) })

		// A replica cannot tell an object that it has replaced from one that another history has written at an
		// index that it has passed since. So after a divergence, only what was garbage before still is.
		isForeign := !isSilent && !wasReplaced && (hasDiverged || isAhead)
		switch {
		case isListed && !isReplaced:
			continue
		case !isListed && (isForeign || w.remembered.strays[key]):
			w.addStray(f, o)
			continue
		case isSilent && !wasReplaced && !w.isPurged(f): // it was in use, as far as anybody knows
			continue
		case !wasReplaced || since > w.at.Timestamp: // the latter after a clock was corrected
			since = w.at.Timestamp
		}

		g := &garbage{object: o, since: since, due: since + grace}
		w.garbage[f] = append(w.garbage[f], g)
		if w.isPurged(f) || g.due <= w.at.Timestamp {
			due = append(due, g)
		}
	}
	if len(due) > 0 && !w.keeps {
		w.prove(ctx, f.tablet, due)
	}
}

// prove finds out which replaced objects no replica can need again. If some replicas have yet to replace one,
// it helps them to catch up.
func (w *sweep) prove(ctx context.Context, id catalog.TabletID, due []*garbage) {
	v := w.surveys[id]
	if v.tablet.Asleep == nil && v.failure == nil {
		v = w.survey(ctx, w.view, []*catalog.Tablet{v.tablet}, true)[id]
		w.surveys[id] = v
	}

	var stays []*garbage
	lags := v.any(func(a *inventory) bool { return !a.Final })
	for _, g := range due {
		g.proven = v.proves(func(a *inventory) bool { return a.HasReplaced(g.name) })
		if !g.proven {
			stays = append(stays, g)
			lags = lags || v.any(func(a *inventory) bool { return !a.HasHad(g.name) })
		}
	}
	if len(stays) == 0 {
		return
	}

	why := w.explainDoubt(ctx, v, lags)
	for _, g := range stays {
		g.doubt = why
	}
}

func (w *sweep) explainDoubt(ctx context.Context, v *survey, lags bool) string {
	switch {
	case v.failure != nil:
		return v.failure.Error()
	case !lags:
		return "a read, an engine or a backup still uses them"
	}

	why := "a replica is catching up"
	if t := v.tablet; t.Asleep != nil && !w.view.IsDropped(t) { // nothing else would wake it
		if err := w.wake(ctx, t); err != nil {
			why += ": " + err.Error()
		}
	}
	return why
}
