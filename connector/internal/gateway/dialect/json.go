package dialect

// The operators and functions of JSON.

import (
	"encoding/json"
	"slices"
	"strings"
)

// jsonOperator returns nil for an operator that is not one of JSON.
func (a *adapter) jsonOperator(document *value, operator string, step *value) *value {
	t := map[string]Type{"->": JSON, "#>": JSON, "->>": Text, "#>>": Text, "?": Boolean}[operator]
	isContainment := (operator == "@>" || operator == "<@") && document.typ == JSON
	if isContainment || operator == "?|" || operator == "?&" {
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
	looksLikePath := key == "*" || strings.IndexAny(key, "/$") == 0
	if step.typ == Text && looksLikePath {
		step = quoted("/" + pointerEscapes.Replace(key)) // DuckDB would read it as a path
	}
	return infix(document, operator, step, t)
}

// mayBeJSON reports whether a value is JSON, or a literal that PostgreSQL would read as JSON.
func mayBeJSON(v *value) bool { return v.typ == JSON || (v.isUntyped && json.Valid([]byte(v.text()))) }

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// checkOrdered rejects a use of JSON's order, in which DuckDB has 9 after 120.
func (a *adapter) checkOrdered(t Type) {
	if t == JSON {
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
		a.printForJSON(c.arguments)
		return c.as("json_object", JSON)
	case name == "json_build_array":
		a.printForJSON(c.arguments)
		return c.as("json_array", JSON)
	case (name == "to_json" || name == "row_to_json") && len(c.arguments) == 1:
		a.printForJSON(c.arguments)
		return c.as("to_json", JSON)
	case name == "json_agg" && len(c.arguments) == 1:
		a.printForJSON(c.arguments)
		return c.as("list", Unknown).wrapped("to_json", JSON)
	case name == "json_object_agg" && len(c.arguments) == 2 && c.suffix == "" && c.order == "" && c.distinct == "":
		a.printForJSON(c.arguments[1:])
		c.arguments[0] = a.toText(x)
		return c.as("json_group_object", JSON)
	case jsonLists[name] != Unknown && len(c.arguments) == 1:
		return a.jsonList(name, x).wrapped("unnest", jsonLists[name])
	case name == "json_typeof" && len(c.arguments) == 1:
		return a.coerce(x, JSON).wrapped("json_typeof", Text)
	case name == "json_array_length" && c.name != name:
		return c.as(name, Unknown).castTo(Integer)
	case (name == "json_extract_path" || name == "json_extract_path_text") && len(c.arguments) > 1:
		operator := map[bool]string{false: "#>", true: "#>>"}[name == "json_extract_path_text"]
		return a.jsonOperator(a.coerce(x, JSON).grouped(), operator, a.array(c.arguments[1:])).grouped()
	}
	return nil
}

// jsonLists has the functions that return a row for each element or key, with the type of those.
var jsonLists = map[string]Type{"json_array_elements": JSON, "json_array_elements_text": Text, "json_object_keys": Text}

// jsonList returns the list of what one of jsonLists returns.
func (a *adapter) jsonList(function string, document *value) *value {
	document = a.coerce(document, JSON).castTo(JSON)
	switch function {
	case "json_object_keys":
		return document.wrapped("json_keys", Text.array())
	case "json_array_elements":
		return document.with("json_extract("+document.sql+", '$[*]')", JSON.array())
	}
	return document.with("json_extract_string("+document.sql+", '$[*]')", Text.array())
}

// jsonTable returns the query for a function of JSON in FROM, or "" for another function.
func (a *adapter) jsonTable(function string, arguments []*value) (string, relation) {
	name := strings.Replace(function, "jsonb", "json", 1)
	switch {
	case len(arguments) != 1:
		return "", relation{}

	case jsonLists[name] != Unknown:
		column := Column{Name: "value", Type: jsonLists[name]}
		if name == "json_object_keys" {
			column.Name = function
		}
		sql := "(SELECT unnest(" + a.jsonList(name, arguments[0]).sql + ") AS " + column.Name + ")"
		return sql, relation{columns: []Column{column}, isScalar: true}

	case name == "json_each_text", name == "json_each": // DuckDB's has eight columns
		v := &value{sql: "value", typ: JSON}
		if name == "json_each_text" {
			v = v.with("json_extract_string(value, '$')", Text)
		}
		sql := "(SELECT key, " + v.sql + " AS value FROM json_each(" + a.coerce(arguments[0], JSON).sql + "))"
		return sql, relation{columns: []Column{{Name: "key", Type: Text}, {Name: "value", Type: v.typ}}}
	}
	return "", relation{}
}

// printForJSON converts timestamps and floats to the form that they have in PostgreSQL's JSON, in place.
func (a *adapter) printForJSON(values []*value) {
	for i, v := range values {
		if v.typ == Timestamp || v.typ == Timestamptz {
			values[i] = v.wrapped("json_time", Text)
		}
		if v.typ.isFloat() { // DuckDB would print the real 1.1 as 1.100000023841858, and 1 as 1.0
			values[i] = a.toText(v).castTo(JSON)
		}

		hasTime := slices.ContainsFunc(v.fields, func(field *value) bool { return field.typ == Timestamp || field.typ == Timestamptz })
		isTableRow := v.name != "row"
		if hasTime && isTableRow {
			var pairs []*value
			for _, field := range v.fields {
				pairs = append(pairs, quoted(field.name), field)
			}
			a.printForJSON(pairs)
			values[i] = v.with(v.unlessMissing("json_object("+commas(sqlOf(pairs))+")"), JSON)
		}
	}
}
