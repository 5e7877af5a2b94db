package catalog

// The number of buckets of a table's new ranges.

import (
	"cmp"
	"fmt"
	"strings"

	"nyala/store/schema"
)

// SetBuckets sets the first hash rule's buckets for the ranges that are created from now on. It
// needs no settings version: rows are routed by the tablets of their range, which never change.
type SetBuckets struct {
	Table   TableID `json:"table"`
	Buckets int     `json:"buckets"`
}

// Kind implements Command.
func (SetBuckets) Kind() Kind { return KindSetBuckets }

func (cmd SetBuckets) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	case t.Schema.Range == nil || cmd.Buckets < 1 || cmd.Buckets > bucketsMax/t.Schema.Splits():
		return reject(Malformed, "table %s: got %d buckets, want 1 to %d in total, and a range", t.Name, cmd.Buckets, bucketsMax)
	case cmd.Buckets == t.Buckets():
		return c.unchanged()
	}
	next := *t
	next.LaterBuckets = cmd.Buckets
	return c.withTable(&next)
}

// Buckets returns the first hash rule's number of buckets in a new range.
func (t *Table) Buckets() int { return cmp.Or(t.LaterBuckets, t.Schema.Buckets) }

// rangeTablets returns the number of tablets of a new range.
func (t *Table) rangeTablets() int { return t.Buckets() * t.Schema.Splits() }

// withFirstBuckets returns a definition with the buckets of the table's schema, if SetBuckets
// handles the difference.
func (t *Table) withFirstBuckets(definition *schema.Schema) *schema.Schema {
	if t.Schema.Range == nil || definition.Buckets == t.Schema.Buckets {
		return definition
	}
	out := *definition
	out.Buckets = t.Schema.Buckets
	return &out
}

// rulesText describes the hash rules after the first.
func rulesText(s *schema.Schema) string {
	var each []string
	for _, r := range s.Rules {
		each = append(each, fmt.Sprintf("%v in %d buckets", names(s, s.Hashed(r)), r.Buckets))
	}
	return cmp.Or(strings.Join(each, " and "), "none")
}
