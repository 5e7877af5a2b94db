package read

// What an aggregation computes from a piece, as a key of the cache of groups.

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/groupcache"
	"nyala/connector/read/query"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// question is everything but the rows that determines an aggregation's groups. The bounds are apart,
// because they do not matter for a piece that lies inside them. So a window of time may slide.
type question struct {
	terms  groupcache.Digest // the table, its schema, the zone, the terms, and the conditions that are not bounds
	bounds groupcache.Digest
}

// relativity is the part of a question that depends on the time of the request. What depends on that
// part is not remembered, because no later read would find it.
type relativity string

const (
	relativeNothing relativity = ""
	relativeBounds  relativity = "bounds"
	relativeTerms   relativity = "terms"
)

// question returns the question of an aggregation whose input is a plan.
func (a *aggregation) question(table catalog.TableID, plan *query.Plan) question {
	q := a.request
	bounds, others := store.SplitBounds(plan.Schema, plan.Where)
	text := fmt.Appendf(nil, "%d %d %q %q %q", table, plan.Schema.Version, q.TimeZone, q.GroupBy, q.Aggregate)
	text = appendPredicates(text, plan.Schema, others)
	text = plan.Rest.AppendIdentity(text)
	return question{terms: digestOf(text), bounds: digestOf(appendPredicates(nil, plan.Schema, bounds))}
}

func appendPredicates(text []byte, s *schema.Schema, predicates []rowset.Predicate) []byte {
	for i := range predicates {
		text = fmt.Appendf(text, " %q", where.Text(&predicates[i], s))
	}
	return text
}

func digestOf(text []byte) groupcache.Digest {
	sum := sha256.Sum256(text)
	return groupcache.Digest(sum[:])
}

// relativityOf binds the input of an aggregation again for another day, and compares the questions.
func (a *aggregation) relativityOf(table string, input query.Request, plan *query.Plan) relativity {
	if input.Exact || len(input.Where) == 0 {
		return relativeNothing
	}
	const dayMicros = 24 * 3600 * 1e6
	input.Now += dayMicros
	later, err := query.Bind(table, plan.Schema, input)
	if err != nil {
		return relativeTerms
	}

	switch now, then := a.question(0, plan), a.question(0, later); {
	case now.terms != then.terms:
		return relativeTerms
	case now.bounds != then.bounds:
		return relativeBounds
	}
	return relativeNothing
}

// isInsideBounds reports whether the range of a tablet implies all bounds of a plan.
func isInsideBounds(t *catalog.Tablet, plan *query.Plan) bool {
	s := plan.Schema
	bounds, _ := store.SplitBounds(s, plan.Where)
	return !slices.ContainsFunc(bounds, func(p rowset.Predicate) bool {
		return s.Range == nil || p.Column != s.Columns[s.Range.Column].ID || !holdsForRange(&p, t.Low, t.High-1)
	})
}

// holdsForRange reports whether a bound accepts all values in [least, greatest].
func holdsForRange(p *rowset.Predicate, least, greatest int64) bool {
	value := p.Values[0].Int
	switch p.Op {
	case rowset.Greater:
		return least > value
	case rowset.GreaterEqual:
		return least >= value
	case rowset.Less:
		return greatest < value
	default:
		return greatest <= value
	}
}
