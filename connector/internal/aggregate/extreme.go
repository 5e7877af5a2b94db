package aggregate

// The aggregates min, max and last.

import (
	"bytes"
	"cmp"

	"nyala/store/batch"
	"nyala/store/schema"
)

func planExtreme(columns []schema.Column, least bool) aggregatePlan {
	p := aggregatePlan{result: columns[len(columns)-1].Type, bytes: 1}
	for _, c := range columns {
		p.state = append(p.state, c.Type)
		p.bytes += 8
		if isWide(c.Type) {
			p.bytes += 16
		}
	}
	p.create = func() accumulator {
		e := &extremes{sign: 1}
		if least {
			e.sign = -1
		}
		for _, c := range columns {
			e.best = append(e.best, newCells(c.Type))
		}
		return e
	}
	return p
}

// extremes keeps the least or the greatest tuple of each group, among those without a null. min and
// max have tuples of one value. last(x,time) is the x of the greatest (time, x), so that rows with
// equal times have the same winner on every replica.
type extremes struct {
	sign  int     // of the comparison with a better tuple
	found []bool  // by group
	best  []cells // one list for each column of the tuple, by group
}

func (e *extremes) grow(groups int) {
	e.found = extended(e.found, groups)
	for i := range e.best {
		e.best[i].grow(groups)
	}
}

func (e *extremes) add(groups []int32, in []*batch.Column, scratch *[2][]int64) {
	var codes [2][]int64
	for j, c := range in {
		if !e.best[j].wide {
			codes[j] = codesOf(c, &scratch[j])
		}
	}
	if len(in) > 1 { // the value that is returned keeps its sign
		equateZeros(in[0], codes[0])
	}

	// Numbers and times without nulls need none of the general loop's tests.
	last := len(in) - 1
	isPlain := !e.best[0].wide && !e.best[last].wide && in[0].Nulls == 0 && in[last].Nulls == 0
	switch {
	case isPlain && last == 0:
		e.addCodes(groups, codes[0])
	case isPlain:
		e.addLast(groups, codes[0], codes[1])
	default:
		e.addEach(groups, in, &codes)
	}
}

// addCodes is add for min and max.
func (e *extremes) addCodes(groups []int32, codes []int64) {
	codes, best := codes[:len(groups)], e.best[0].codes
	found := e.found[:len(best)]

	// Inverting all bits reverses the order, so one loop serves both.
	invert := int64(e.sign >> 1)
	for i, g := range groups {
		if !found[g] {
			found[g], best[g] = true, codes[i]
		}
		best[g] = max(best[g]^invert, codes[i]^invert) ^ invert
	}
}

// addLast is add for last.
func (e *extremes) addLast(groups []int32, times, values []int64) {
	times, values = times[:len(groups)], values[:len(groups)]
	found := e.found
	bestTimes, bestValues := e.best[0].codes[:len(found)], e.best[1].codes[:len(found)]
	for i, g := range groups {
		if times[i] > bestTimes[g] || !found[g] || (times[i] == bestTimes[g] && values[i] > bestValues[g]) {
			found[g] = true
			bestTimes[g], bestValues[g] = times[i], values[i]
		}
	}
}

// addEach is add for any values. codes has those of the columns that are not wide.
func (e *extremes) addEach(groups []int32, in []*batch.Column, codes *[2][]int64) {
	for i, g := range groups {
		if in[0].IsNull(i) || in[len(in)-1].IsNull(i) {
			continue
		}
		order := 0
		for j := 0; j < len(in) && order == 0 && e.found[g]; j++ {
			if best := &e.best[j]; best.typ.Kind == schema.JSON {
				order = compareJSONExtremes(in[j].Bytes(i), best.texts[g], e.sign)
				if order == 0 && j == len(in)-1 { // 1 and 1.0 are equal, but every replica must return the same one
					order = bytes.Compare(in[j].Bytes(i), best.texts[g])
				}
			} else if best.wide {
				order = best.compareTexts(wideAt(in[j], i), best.texts[g])
			} else {
				order = cmp.Compare(codes[j][i], best.codes[g])
			}
		}
		if e.found[g] && order != e.sign {
			continue
		}
		e.found[g] = true
		for j := range in {
			if best := &e.best[j]; best.wide {
				best.setText(g, wideAt(in[j], i))
			} else {
				best.codes[g] = codes[j][i]
			}
		}
	}
}

func (e *extremes) merge(groups []int32, state []*batch.Column, scratch *[2][]int64) {
	e.add(groups, state, scratch)
}

func (e *extremes) value(column int, g int32) schema.Value {
	if !e.found[g] {
		return schema.Null
	}
	return e.best[column].value(g)
}

func (e *extremes) appendState(out []batch.ColumnBuilder, g int32) {
	for j := range e.best {
		out[j].AppendValue(e.value(j, g))
	}
}

func (e *extremes) result(g int32) (schema.Value, bool) { return e.value(len(e.best)-1, g), true }

func (e *extremes) textBytes() (n int64) {
	for i := range e.best {
		n += e.best[i].text
	}
	return n
}
