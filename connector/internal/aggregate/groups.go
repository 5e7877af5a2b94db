package aggregate

// Groups accumulates rows and partial states.

import (
	"errors"
	"fmt"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Errors that the request causes, and not the cluster.
var (
	ErrTooManyGroups = errors.New("too many groups")
	ErrOverflow      = errors.New("the sum overflows")
)

// accumulator is the state of one aggregate, for all groups. Its methods take the group of each row.
type accumulator interface {
	grow(groups int)
	add(groups []int32, in []*batch.Column, scratch *[2][]int64)
	merge(groups []int32, state []*batch.Column, scratch *[2][]int64)
	appendState(out []batch.ColumnBuilder, group int32)
	result(group int32) (v schema.Value, fits bool)
	textBytes() int64
}

// Groups is the state of an aggregation. It works a column at a time: each key maps its values to
// ids, the ids of all keys yield a group for each row, and each aggregate then makes one pass.
// It is not safe for concurrent use.
type Groups struct {
	plan         *Plan
	limit        int64 // bytes
	count        int
	keys         []key
	accumulators []accumulator

	// Scratch for one batch.
	ids     [][]int32 // by key and row
	groups  []int32   // by row
	codes   [2][]int64
	counts  []int32 // by dictionary id
	columns []*batch.Column
	json    [2]jsonConverter // by argument of the current term
}

// NewGroups returns a state without rows. Check fails once it uses more than limit bytes.
func (p *Plan) NewGroups(limit int64) *Groups {
	g := &Groups{plan: p, limit: limit, ids: make([][]int32, len(p.keys))}
	for i := range p.keys {
		g.keys = append(g.keys, newKey(p.Columns[i].Type))
	}
	if !p.Grouped() {
		g.count = 1
	}
	for _, a := range p.aggregates {
		state := a.create()
		state.grow(g.count)
		g.accumulators = append(g.accumulators, state)
	}
	return g
}

// Adder returns a function that accumulates the batches of one stream, which the plan's Expand has
// returned. Of these it keeps only the last dictionaries.
func (g *Groups) Adder() func(*batch.Batch) error {
	translations := make([]translation, len(g.keys))
	return func(b *batch.Batch) error { return g.add(b, translations) }
}

func (g *Groups) add(b *batch.Batch, translations []translation) error {
	if err := checkColumns(b, g.plan.rows); err != nil {
		return err
	}
	if len(b.Columns) == 0 { // only counts; such a batch may stand for all rows of a tablet
		for _, a := range g.accumulators {
			a.(*counter).counts[0] += int64(b.Rows)
		}
		return nil
	}
	if g.countByCodes(b, translations) {
		return nil
	}
	for i, k := range g.plan.keys {
		if c, ids := &b.Columns[k.input], resized(&g.ids[i], b.Rows); c.Coded != nil {
			g.keys[i].identifyCoded(c, &translations[i], ids)
		} else {
			g.keys[i].identify(g.json[0].convert(c, asKey), k.bucket, ids, &g.codes[0])
		}
	}
	groups := g.assign(b.Rows)
	for i, a := range g.plan.aggregates {
		g.columns = g.columns[:0]
		for j, input := range a.inputs {
			g.columns = append(g.columns, g.json[j].convert(&b.Columns[input], a.json))
		}
		g.accumulators[i].add(groups, g.columns, &g.codes)
	}
	return nil
}

// Merge accumulates a batch of another state's Partial.
func (g *Groups) Merge(b *batch.Batch) error {
	if err := checkColumns(b, g.plan.state); err != nil {
		return err
	}
	for i := range g.keys {
		g.keys[i].identify(&b.Columns[i], bucket{}, resized(&g.ids[i], b.Rows), &g.codes[0])
	}
	groups, at := g.assign(b.Rows), len(g.keys)
	for i, a := range g.plan.aggregates {
		g.columns = g.columns[:0]
		for range a.state {
			g.columns, at = append(g.columns, &b.Columns[at]), at+1
		}
		g.accumulators[i].merge(groups, g.columns, &g.codes)
	}
	return nil
}

// checkColumns protects against a batch from another node that would be misread.
func checkColumns(b *batch.Batch, want []schema.Column) error {
	if !slices.EqualFunc(b.Columns, want, func(c batch.Column, w schema.Column) bool { return c.ID == w.ID && c.Type == w.Type }) {
		return fmt.Errorf("aggregate: the %d columns received differ from the %d expected: the table may have changed during the read",
			len(b.Columns), len(want))
	}
	return nil
}

// assign returns the group of each row, given g.ids, and creates the groups that are new.
func (g *Groups) assign(rows int) []int32 {
	if len(g.keys) == 0 {
		return resized(&g.groups, rows) // always zero
	}
	groups, total := g.ids[0], int(g.keys[0].count)
	if len(g.keys) > 1 { // the loop below still needs the ids of the first key
		groups = append(g.groups[:0], groups...)
		g.groups = groups
	}
	for i := 1; i < len(g.keys); i++ {
		g.keys[i].split(groups, g.ids[i])
		total = g.keys[i].pairs.used
	}
	for row := 0; g.count < total; row++ {
		if int(groups[row]) == g.count {
			for i := range g.keys {
				g.keys[i].of = append(g.keys[i].of, g.ids[i][row])
			}
			g.count++
		}
	}
	for _, a := range g.accumulators {
		a.grow(total)
	}
	return groups
}

// Check returns ErrTooManyGroups if the state has outgrown GroupsMax or its memory. Called after each
// batch, it bounds the excess to one batch.
func (g *Groups) Check() error {
	const remedy = "use larger buckets or fewer terms, select fewer rows with a condition, or use SQL"
	if g.count > GroupsMax {
		return fmt.Errorf("%w: the result has more than 100,000; %s", ErrTooManyGroups, remedy)
	}
	if g.bytes() > g.limit {
		return fmt.Errorf("%w: the first %d already need more than the %d MiB that this read may use; %s",
			ErrTooManyGroups, g.count, g.limit>>20, remedy)
	}
	return nil
}

func (g *Groups) bytes() int64 {
	n := int64(g.count) * g.plan.groupBytes
	for i := range g.keys {
		n += g.keys[i].values.text
	}
	for _, a := range g.accumulators {
		n += a.textBytes()
	}
	return n
}
