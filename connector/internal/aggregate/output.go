package aggregate

// Streams the groups, as a result or as a partial state.

import (
	"fmt"
	"io"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// A batch of output ends at either limit.
const outputRows, outputBytes = 4096, 1 << 20

// Output is a stream of one row for each group. The Groups must not change while it is read.
type Output struct {
	groups  *Groups
	left    []int32
	partial bool
	builder *batch.Builder
}

func (g *Groups) output(columns []schema.Column, groups []int32, partial bool) *Output {
	return &Output{groups: g, left: groups, partial: partial, builder: batch.NewBuilder(columns, min(len(groups), outputRows))}
}

func (g *Groups) all() []int32 {
	groups := make([]int32, g.count)
	for i := range groups {
		groups[i] = int32(i)
	}
	return groups
}

// Partial returns the state as batches for Merge.
func (g *Groups) Partial() *Output { return g.output(g.plan.state, g.all(), true) }

// Result returns the plan's Columns, sorted by the keys. It fails with ErrOverflow before any row is
// returned.
func (g *Groups) Result() (*Output, error) {
	if err := g.checkOverflow(); err != nil {
		return nil, err
	}

	groups := g.all()
	slices.SortFunc(groups, g.compareKeys)
	return g.output(g.plan.Columns, groups, false), nil
}

func (g *Groups) checkOverflow() error {
	for i, a := range g.accumulators {
		if _, counts := a.(*counter); counts {
			continue
		}
		for group := range int32(g.count) {
			if _, fits := a.result(group); !fits {
				c := g.plan.Columns[len(g.keys)+i]
				return fmt.Errorf("aggregate: %q: %w %s: select fewer rows with a condition", c.Name, ErrOverflow, c.Type)
			}
		}
	}
	return nil
}

func (g *Groups) compareKeys(a, b int32) int {
	for i := range g.keys {
		if order := g.keys[i].compare(a, b); order != 0 {
			return order
		}
	}
	return 0
}

// Next returns the next rows, or io.EOF. They are valid until the next call.
func (o *Output) Next() (*batch.Batch, error) {
	if len(o.left) == 0 {
		return nil, io.EOF
	}
	o.builder.Reset()
	for ; len(o.left) > 0 && o.builder.Rows() < outputRows && o.builder.Bytes() < outputBytes; o.left = o.left[1:] {
		o.appendGroup(o.left[0])
	}
	b := o.builder.View()
	return &b, nil
}

func (o *Output) appendGroup(group int32) {
	g, out := o.groups, o.builder.Columns
	for i := range g.keys {
		out[i].AppendValue(g.keys[i].value(group))
	}
	out = out[len(g.keys):]
	for i, a := range g.accumulators {
		if o.partial {
			a.appendState(out, group)
			out = out[len(g.plan.aggregates[i].state):]
		} else {
			v, _ := a.result(group) // checkOverflow has passed
			out[i].AppendValue(v)
		}
	}
}

// Close does nothing. With it, an Output is a stream of package query.
func (o *Output) Close() error { return nil }
