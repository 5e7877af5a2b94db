package fastpath

// A SELECT of groups that DuckDB finishes.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/store/schema"
)

// regrouping makes the plan in which DuckDB groups the node's groups again.
//
// The node groups by each operand that the SELECT uses outside its aggregates, so that every such
// expression has one value in each of its groups. A time is represented by the start of a bucket that
// is fine enough for all its uses. DuckDB thus evaluates these expressions unchanged, and also decides
// whether they are valid. Only the aggregates change: a count becomes a sum of counts, for example.
//
// Matching the expressions of GROUP BY with the node's keys would need no second grouping. But it would
// fail for a key such as lower(name), for a FILTER, and for most of Superset's grains of time.
type regrouping struct {
	*selection
	plan      *Plan
	keys      map[string]*field // by the path of their operand
	spellings map[string]string // of those operands, likewise

	needsSameGroups bool // an aggregate cannot be combined
}

func (s *selection) planFinishedGroups() (*Plan, error) {
	r := &regrouping{selection: s, plan: s.newPlan(), keys: map[string]*field{}, spellings: map[string]string{}}
	if err := s.finish(r.plan, r.rewrite); err != nil {
		return nil, err
	}

	// Without keys, a node returns one group even for no rows.
	if len(r.keys) == 0 && (s.hasGroupBy() || len(r.plan.aggregates) == 0) {
		return nil, errors.New("it groups by no column")
	}

	further := r.furtherKeys()
	if r.needsSameGroups && (len(further) > 0 || len(s.node.list("group_sets")) > 1) {
		return nil, errors.New("it has arg_max beside keys that a node lacks")
	}
	for _, key := range further {
		if kind := key.column.Type.Kind; key.bucket.isNone() && (kind == schema.Timestamp || kind == schema.Decimal) {
			return nil, fmt.Errorf("it computes a key or a FILTER from %s, which has too many values", key.term)
		}
		r.plan.groupsMax = furtherGroupsMax
	}
	return r.plan, nil
}

// furtherGroupsMax bounds the groups of a node if the result may have far fewer. Passing one to DuckDB costs as much
// as scanning a hundred rows there.
const furtherGroupsMax = 20_000

// rewrite returns the replacement of an expression, or nil if only those inside it may change.
func (r *regrouping) rewrite(e tree) (tree, error) {
	if name, arguments := e.call(); aggregateNames[name] {
		return r.combination(e, name, arguments)
	}

	if rounded := r.roundingOf(e); rounded != nil {
		key, err := r.addKey(rounded)
		if err != nil {
			return nil, err
		}
		return e.replaced(func(node tree) tree { return r.keyRef(node, key) }), nil
	}

	if column, _ := r.columnOf(e); column != nil {
		return nil, fmt.Errorf("a node cannot group by column %s, or by that part of it", column.Name)
	}

	// A window sees the result's groups. With only DISTINCT, it would have to see the rows.
	if e.is("WINDOW") && r.isGrouped() {
		return nil, nil
	}
	return nil, r.checkScalar(e)
}

func (r *regrouping) addKey(rounded *rounding) (*field, error) {
	o, b := rounded.operand, rounded.bucket
	key := r.keys[o.path]
	if key != nil && r.spellings[o.path] != o.spelling { // DuckDB would not take them for the same key
		return nil, fmt.Errorf("it writes %s in two ways", o.path)
	}
	r.spellings[o.path] = o.spelling
	if key != nil {
		var ok bool
		if b, ok = key.bucket.within(b); !ok {
			return nil, errors.New("its buckets of time follow different time zones")
		}
	}
	finer := keyOf(o, b)
	if finer == nil {
		return nil, fmt.Errorf("it groups by %s, which is a float", o.path)
	}

	// A column keeps its name, so that DuckDB decides between it and an alias as it would for the table.
	if key == nil {
		key = &field{name: ownPrefix + "key_" + strconv.Itoa(len(r.keys))}
		if o.isColumn() {
			key.name = o.root.Name
		}
		r.keys[o.path], r.plan.keys = key, append(r.plan.keys, key)
	}
	finer.name = key.name
	*key = *finer
	return key, nil
}

// keyRef returns the replacement of an operand, and nil for another expression.
func (r *regrouping) keyRef(e tree, key *field) tree {
	switch o := r.operandOf(e); {
	case o == nil:
		return nil
	case o.isColumn():
		return r.requalified(e)
	}
	return newColumnRef(key.name).with("alias", e.text("alias"))
}

// furtherKeys returns the keys of the node that may divide a group of the result.
func (r *regrouping) furtherKeys() []*field {
	grouped := r.node.list("group_expressions")
	if r.groupsByAll() || !r.isGrouped() { // or else it has DISTINCT
		grouped = r.selected()
	}

	isOfResult := map[*field]bool{}
	for _, e := range grouped {
		if rounded := r.roundingOf(r.groupedBy(e)); rounded != nil && rounded.start != dialect.Unknown {
			key := r.keys[rounded.path]
			isOfResult[key] = isOfResult[key] || key.bucket == rounded.bucket
		}
	}
	return slices.DeleteFunc(slices.Clone(r.plan.keys), func(key *field) bool { return isOfResult[key] })
}

// combination returns the expression that computes an aggregate from those of the node's groups.
func (r *regrouping) combination(call tree, name string, arguments []tree) (combined tree, err error) {
	// The columns of a FILTER become keys, so that it accepts or rejects entire groups.
	if call.has("filter") {
		filter, err := rewritten(call.child("filter"), r.rewriteRow)
		if err != nil {
			return nil, err
		}
		call = call.with("filter", filter)
	}
	over := func(function string, argument tree) tree {
		return newCall(function, argument).with("filter", call["filter"])
	}

	switch f := r.aggregateOf(name, arguments); {
	case f == nil && name == "sum" && len(arguments) == 1 && r.isChoiceOfNumbers(arguments[0]):
		choice, err := rewritten(arguments[0], r.rewriteRow)
		if err != nil {
			return nil, err
		}
		combined = over("sum", newCall("term_of_group", choice, r.ref(r.aggregateOf("count_star", nil))))
	case f == nil:
		return nil, fmt.Errorf("a node cannot compute %s of such arguments", name)
	case strings.HasPrefix(name, "count"):
		combined = newCall("count_of_groups", over("sum", r.ref(f)))
	case name == "avg":
		total, count := r.ref(r.aggregateOf("sum", arguments)), r.ref(r.aggregateOf("count", arguments))
		combined = newCall("average_of_groups", over("sum", total), over("sum", count), unitOf(r.operandOf(arguments[0])))
	case name == "sum" || name == "min" || name == "max":
		combined = over(name, r.ref(f))
	default:
		r.needsSameGroups = true
		combined = over("any_value", r.ref(f))
	}
	return combined.with("alias", call.text("alias")), nil
}

// rewriteRow is rewrite inside an aggregate, where no other aggregate, window or alias is valid.
func (r *regrouping) rewriteRow(e tree) (tree, error) {
	name, _ := e.call()
	column, _ := r.columnOf(e)
	if aggregateNames[name] || e.is("WINDOW") || (column == nil && r.aliased(e) != nil) {
		return nil, errors.New("it has an aggregate or an alias inside an aggregate")
	}
	return r.rewrite(e)
}

// isChoiceOfNumbers recognizes CASE WHEN paid THEN 1 ELSE 0 END, whose sum counts rows.
func (r *regrouping) isChoiceOfNumbers(e tree) bool {
	results := []tree{e.child("else_expr")}
	for _, check := range e.list("case_checks") {
		results = append(results, check.child("then_expr"))
	}

	// Small numbers cannot overflow when they are multiplied by a count.
	for _, result := range results {
		c, ok := r.plainConstant(result)
		if !ok || (!c.isNull && (c.typ != exact || len(c.text) > 6)) {
			return false
		}
	}
	return e.is("CASE")
}

// ref adds an aggregate to the plan, and returns its column.
func (r *regrouping) ref(f *field) tree {
	f.name = ownPrefix + "aggregate_" + strconv.Itoa(len(r.plan.aggregates))
	return newColumnRef(add(&r.plan.aggregates, f).name)
}

// unitOf returns the factor that makes the sum of a decimal an integer, so that its average is rounded only once.
func unitOf(o *operand) tree {
	unit := 1
	if t := o.end.Type; t.Kind == schema.Decimal && t.Scale <= 9 && t.Precision <= schema.Decimal64DigitsMax {
		unit = int(math.Pow10(int(t.Scale)))
	}
	value := map[string]any{"type": map[string]any{"id": "INTEGER"}, "is_null": false, "value": json.Number(strconv.Itoa(unit))}
	return tree{"class": "CONSTANT", "type": "VALUE_CONSTANT", "value": value}
}
