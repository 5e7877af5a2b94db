package dialect

// The operators and functions of JSON.

import (
	"encoding/json"
	"strings"
)

// jsonOperator returns nil for an operator that is not one of JSON.
func (a *adapter) jsonOperator(document *value, operator string, step *value) *value {
	t := map[string]Type{"->": JSON, "#>": JSON, "->>": Text, "#>>": Text, "?": Boolean}[operator]
	if (operator == "@>" || operator == "<@") && document.typ == JSON {
		return a.reject("%s is not supported for JSON: compare a value, as in props->>'plan' = 'pro'", operator)
	}
	if t == Unknown {
		return nil
	}
	a.cost += unrepeatable
	document = a.coerce(document, JSON)

	if operator[0] == '#' {
		return infix(document, operator, a.coerce(step, Text.array()), t)
	}
	if operator == "?" {
		return a.macro("json_has", Boolean, document, a.coerce(step, Text))
	}

	// A driver may send an index as a string.
	step = a.coerce(step, Text)
	key := step.text()
	looksLikePath := key == "" || key == "*" || strings.IndexAny(key, "/$") == 0
	if step.typ == Text && step.constant != nil && looksLikePath && a.isEdition2 {
		step = quoted("/" + pointerEscapes.Replace(key)) // DuckDB would read it as a path
	}
	return infix(document, operator, step, t)
}

// mayBeJSON reports whether a value is JSON, or a literal that PostgreSQL would read as JSON.
func mayBeJSON(v *value) bool { return v.typ == JSON || (v.isUntyped && json.Valid([]byte(v.text()))) }

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// checkOrdered rejects a use of JSON's order, in which DuckDB has 9 after 120.
func (a *adapter) checkOrdered(t Type) {
	if t == JSON && a.isEdition2 {
		a.reject("JSON values cannot be sorted or compared by size, because DuckDB would compare their text: " +
			"cast the value, as in (props->>'revenue')::float")
	}
}

// comparableJSON prepares two operands, of which at least one is JSON.
func (a *adapter) comparableJSON(pair []*value, operator string) []*value {
	if isOrdering(operator) || pair[0].typ.isNumber() || pair[1].typ.isNumber() {
		a.checkOrdered(JSON)
	}
	return []*value{pair[0].wrapped("json", JSON), pair[1].wrapped("json", JSON)} // without their spaces
}

func (a *adapter) jsonCall(c *call) *value {
	name := strings.Replace(c.name, "jsonb", "json", 1)
	x := c.first()
	switch {
	case name == "json_build_object":
		a.printTimes(c.arguments)
		return c.as("json_object", JSON)
	case name == "json_build_array":
		a.printTimes(c.arguments)
		return c.as("json_array", JSON)
	case name == "to_json" && len(c.arguments) == 1:
		a.printTimes(c.arguments)
		return c.as("to_json", JSON)
	case name == "json_agg" && len(c.arguments) == 1:
		a.printTimes(c.arguments)
		return c.as("list", Unknown).wrapped("to_json", JSON)
	case name == "json_typeof" && len(c.arguments) == 1:
		return a.coerce(x, JSON).wrapped("json_typeof", Text)
	case name == "json_array_length" && c.name != name:
		return c.as(name, Unknown).castTo(Integer)
	case (name == "json_extract_path" || name == "json_extract_path_text") && (c.name != name || a.isEdition2) && len(c.arguments) > 1:
		operator := map[bool]string{false: "#>", true: "#>>"}[name == "json_extract_path_text"]
		return a.jsonOperator(a.coerce(x, JSON).grouped(), operator, a.array(c.arguments[1:])).grouped()
	}
	return nil
}

// printTimes converts timestamps to the form that they have in PostgreSQL's JSON, in place.
func (a *adapter) printTimes(values []*value) {
	for i, v := range values {
		if a.isEdition2 && (v.typ == Timestamp || v.typ == Timestamptz) {
			values[i] = v.wrapped("json_time", Text)
		}
	}
}
