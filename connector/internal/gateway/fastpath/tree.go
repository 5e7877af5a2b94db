package fastpath

// DuckDB's parse tree, as json_serialize_sql prints it.

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
)

// tree is a node of a parse tree. A missing node is nil, and has no fields. Statements share trees,
// so a change needs a copy.
type tree map[string]any

// depthMax bounds the nodes above one of a tree. Recognizing an expression takes time with the cube of its depth.
const depthMax = 64

var errNotParsed = errors.New("DuckDB does not parse it as one SELECT, or it is nested too deeply")

// parseTree returns the outermost query of a result of json_serialize_sql.
func parseTree(serialized string) (tree, error) {
	decoder := json.NewDecoder(strings.NewReader(serialized))
	decoder.UseNumber() // a float would round a long integer
	var parsed tree
	if err := decoder.Decode(&parsed); err != nil {
		return nil, err
	}

	statements := parsed.list("statements")
	if len(statements) != 1 || depthOf(parsed["statements"]) > depthMax {
		return nil, errNotParsed
	}
	return statements[0].child("node"), nil
}

func depthOf(v any) (depth int) {
	switch v := v.(type) {
	case map[string]any:
		for _, field := range v {
			depth = max(depth, 1+depthOf(field))
		}
	case []any:
		for _, item := range v {
			depth = max(depth, depthOf(item))
		}
	}
	return depth
}

func asTree(v any) tree {
	fields, _ := v.(map[string]any)
	return fields
}

func (t tree) child(name string) tree { return asTree(t[name]) }

func (t tree) list(name string) (children []tree) {
	items, _ := t[name].([]any)
	for _, item := range items {
		children = append(children, asTree(item))
	}
	return children
}

// text returns a field that is a string or a number.
func (t tree) text(name string) string {
	if number, ok := t[name].(json.Number); ok {
		return number.String()
	}
	text, _ := t[name].(string)
	return text
}

// is reports whether an expression has a class, such as FUNCTION, or a type, such as OPERATOR_NOT.
func (t tree) is(kind string) bool { return t["class"] == kind || t["type"] == kind }

// has reports whether a field is set.
func (t tree) has(name string) bool { return isSet(t[name]) }

func isSet(v any) bool {
	switch v := v.(type) {
	case []any:
		return len(v) > 0
	case map[string]any:
		for _, field := range v {
			if isSet(field) {
				return true
			}
		}
		return false
	}
	return v != nil && v != false && v != ""
}

// hasOnly reports whether no field is set except some, and those that each node has. A later version
// of DuckDB may add a field that changes the meaning of a node.
func (t tree) hasOnly(names ...string) bool {
	for name, field := range t {
		isCommon := name == "class" || name == "type" || name == "alias" || name == "query_location"
		if !isCommon && !slices.Contains(names, name) && isSet(field) {
			return false
		}
	}
	return true
}

// names returns the parts of a column's name, such as events and url.
func (t tree) names() (names []string) {
	parts, _ := t["column_names"].([]any)
	for _, part := range parts {
		name, _ := part.(string)
		names = append(names, name)
	}
	return names
}

// call returns the name and the arguments of a function, or "" for another expression. The call may
// have a FILTER, but no DISTINCT and no order.
func (t tree) call() (name string, arguments []tree) {
	isPlain := t.hasOnly("function_name", "catalog", "schema", "children", "is_operator", "order_bys", "filter")
	if !t.is("FUNCTION") || !isPlain || t.child("order_bys").has("orders") {
		return "", nil
	}

	// The macros of package utctime have the results of the built-in functions.
	switch t.text("catalog") + "." + t.text("schema") {
	case ".", ".main", "memory.utc":
		return t.text("function_name"), t.list("children")
	}
	return "", nil
}

// scalarCall is call for a function without a FILTER.
func (t tree) scalarCall() (name string, arguments []tree) {
	if t.has("filter") {
		return "", nil
	}
	return t.call()
}

// cast returns the operand of a cast and its type, as DuckDB describes it, or nil for another expression.
func (t tree) cast() (operand tree, to string) {
	if !t.is("CAST") || !t.hasOnly("child", "cast_type") {
		return nil, ""
	}

	target := t.child("cast_type")
	details := target.child("type_info")
	switch id := target.text("id"); {
	case id == "DECIMAL":
		to = "DECIMAL(" + details.text("width") + "," + cmp.Or(details.text("scale"), "0") + ")" // the tree omits a default
	case id == "LIST" && details.child("child_type").text("id") == "VARCHAR":
		to = "VARCHAR[]"
	case details == nil:
		to = id
	default:
		return nil, ""
	}
	return t.child("child"), to
}

// with returns a copy in which one field has another value.
func (t tree) with(name string, value any) tree {
	changed := maps.Clone(t)
	switch value := value.(type) {
	case tree:
		changed[name] = map[string]any(value)
	case []tree:
		items := make([]any, len(value))
		for i := range value {
			items[i] = map[string]any(value[i])
		}
		changed[name] = items
	default:
		changed[name] = value
	}
	return changed
}

func newColumnRef(names ...string) tree {
	parts := make([]any, len(names))
	for i := range names {
		parts[i] = names[i]
	}
	return tree{"class": "COLUMN_REF", "type": "COLUMN_REF", "column_names": parts}
}

func newCall(name string, arguments ...tree) tree {
	call := tree{
		"class": "FUNCTION", "type": "FUNCTION", "function_name": name, "order_bys": map[string]any{"type": "ORDER_MODIFIER"},
	}
	return call.with("children", arguments)
}

// walk visits a node and all below it, in any order.
func (t tree) walk(visit func(tree)) {
	visit(t)
	for _, field := range t {
		walkValue(field, visit)
	}
}

func walkValue(v any, visit func(tree)) {
	switch v := v.(type) {
	case map[string]any:
		tree(v).walk(visit)
	case []any:
		for _, item := range v {
			walkValue(item, visit)
		}
	}
}

// replaced returns a copy in which replace has replaced some nodes. If that returns nil, the node is
// kept, and those below it are offered, in a fixed order.
func (t tree) replaced(replace func(tree) tree) tree {
	if other := replace(t); other != nil {
		return other
	}
	return t.replacedBelow(replace)
}

func (t tree) replacedBelow(replace func(tree) tree) tree {
	changed := make(tree, len(t))
	for _, name := range slices.Sorted(maps.Keys(t)) {
		changed[name] = replacedValue(t[name], replace)
	}
	return changed
}

func replacedValue(v any, replace func(tree) tree) any {
	switch v := v.(type) {
	case map[string]any:
		return map[string]any(tree(v).replaced(replace))
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = replacedValue(v[i], replace)
		}
		return items
	}
	return v
}

// isSame reports whether two values of trees differ at most in their positions in the text.
func isSame(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		other := asTree(b)
		for name, field := range a {
			if name != "query_location" && !isSame(field, other[name]) {
				return false
			}
		}
		return other.hasOnly(slices.Collect(maps.Keys(a))...) && tree(a).text("alias") == other.text("alias")
	case []any:
		items, _ := b.([]any)
		return slices.EqualFunc(a, items, isSame)
	}
	return a == b || (!isSet(a) && !isSet(b))
}
