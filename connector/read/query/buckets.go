package query

// Which hash buckets a read needs.

import (
	"nyala/store/batch"
	"nyala/store/schema"
)

// Buckets returns a test of whether tablet i of a range's n tablets may have rows that satisfy the
// conditions. Each hash rule whose columns they restrict to a list of values excludes its other
// buckets. The test is not safe for concurrent use.
func (p *Plan) Buckets() func(i, n int) bool {
	s := p.Schema
	needed := make([]bool, s.Splits()) // by the combined bucket of the further rules
	for i := range needed {
		needed[i] = true
	}
	weight := len(needed)
	for _, r := range s.Rules {
		weight /= r.Buckets
		if hashes := p.hashesOf(s.Hashed(r)); hashes != nil {
			hit := make([]bool, r.Buckets)
			for _, h := range hashes {
				hit[schema.BucketOf(h, r.Buckets)] = true
			}
			for i := range needed {
				needed[i] = needed[i] && hit[i/weight%r.Buckets]
			}
		}
	}
	hashes := p.hashesOf(s.Hash)
	var hit []bool // by the first tablet of a bucket, for the previous n
	return func(i, n int) bool {
		if hashes != nil && len(hit) != n {
			hit = make([]bool, n)
			for _, h := range hashes {
				if len(s.Rules) > 0 {
					h &^= schema.SplitMask
				}
				hit[s.TabletOf(h, n)] = true
			}
		}
		split := i % len(needed)
		return needed[split] && (hashes == nil || hit[i-split])
	}
}

// hashesOf returns the hashes that some columns can have in matching rows, or nil for any.
func (p *Plan) hashesOf(positions []int) []uint64 {
	s := project(p.Schema, positions)
	values, _ := p.all.Tuples(s.Columns, KeysMax)
	s.Hash = s.Key
	return hashTuples(s, values)
}

// project returns a schema whose key and only columns are some columns of s.
func project(s *schema.Schema, positions []int) *schema.Schema {
	out := &schema.Schema{Columns: make([]schema.Column, len(positions)), Key: make([]int, len(positions))}
	for i, at := range positions {
		out.Columns[i], out.Key[i] = s.Columns[at], i
	}
	return out
}

// hashTuples hashes rows of s, whose values follow one another. It returns nil if there are none.
func hashTuples(s *schema.Schema, values []schema.Value) []uint64 {
	if len(values) == 0 {
		return nil
	}
	hashes := make([]uint64, len(values)/len(s.Columns))
	rows := batch.NewBuilder(s.Columns, len(hashes))
	for i, v := range values {
		rows.Columns[i%len(s.Columns)].AppendValue(v)
	}
	view := rows.View()
	batch.HashRows(s, &view, 0, len(hashes), hashes)
	return hashes
}
