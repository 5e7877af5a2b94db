//go:build external

package conformance

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
)

type object = map[string]any

// mapLeaves returns a copy of a value in which each leaf is replaced.
func mapLeaves(value any, replace func(any) any) any {
	switch v := value.(type) {
	case []any:
		list := slices.Clone(v)
		for i := range list {
			list[i] = mapLeaves(list[i], replace)
		}
		return list
	case object:
		fields := make(object, len(v))
		for name, field := range v {
			fields[name] = mapLeaves(field, replace)
		}
		return fields
	}
	return replace(value)
}

// tagged converts the data's bare numbers to the drivers' integers.
func tagged(value any) any {
	return mapLeaves(value, func(leaf any) any {
		if n, ok := leaf.(json.Number); ok {
			return "$int " + string(n)
		}
		return leaf
	})
}

// expand replaces a row whose id is a range, such as 1..9 or 9..1, with one row for each id.
// It also generates values.
func expand(rows []any) []any {
	all := rows[:0:0]
	for _, row := range mapLeaves(rows, generate).([]any) {
		fields, _ := row.(object)
		var first, last int
		if n, _ := fmt.Sscanf(fmt.Sprint(fields["id"]), "%d..%d", &first, &last); n < 2 {
			all = append(all, row)
			continue
		}
		start := len(all)
		for id := min(first, last); id <= max(first, last); id++ {
			fields["id"] = json.Number(strconv.Itoa(id))
			all = append(all, maps.Clone(fields))
		}
		if first > last {
			slices.Reverse(all[start:])
		}
	}
	return all
}

// generate replaces the tags that only the data has. $repeat N is a text of that length, $digits N
// such an integer, $nested N a list of that depth, and $number a JSON number that YAML would change.
func generate(leaf any) any {
	tag, text := split(leaf)
	n, _ := strconv.Atoi(text)
	switch tag {
	case "repeat":
		return strings.Repeat("x", n)
	case "digits":
		return json.Number(strings.Repeat("7", n))
	case "number":
		return json.Number(text)
	case "nested":
		leaf = nil
		for range n {
			leaf = []any{leaf}
		}
	}
	return leaf
}

// split returns the tag and the text of a leaf. A bare number has the tag number.
func split(leaf any) (tag, text string) {
	switch v := leaf.(type) {
	case json.Number:
		return "number", string(v)
	case string:
		if tag, text, ok := strings.Cut(v, " "); ok && strings.HasPrefix(tag, "$") {
			return tag[1:], text
		}
		return "string", v
	}
	return "other", fmt.Sprint(leaf)
}

// asJSON converts a native leaf to what Go has in a map: the node's JSON.
func asJSON(leaf any) any {
	switch tag, text := split(leaf); tag {
	case "int", "decimal", "float", "float32":
		if text == "NaN" || strings.HasSuffix(text, "Infinity") {
			return text
		}
		return json.Number(text)
	case "bytes":
		raw, _ := hex.DecodeString(text)
		return base64.StdEncoding.EncodeToString(raw)
	case "time", "date", "uuid":
		return text
	}
	return leaf
}

// same reports whether two values are equal, also in their types. A bare number in want equals that
// number in any type.
func same(got, want any) bool {
	switch w := want.(type) {
	case []any:
		g, ok := got.([]any)
		return ok && slices.EqualFunc(g, w, same)
	case object:
		g, ok := got.(object)
		return ok && maps.EqualFunc(g, w, same)
	}
	gotTag, gotText := split(got)
	tag, text := split(want)
	switch {
	case tag == "number" && slices.Contains([]string{"number", "int", "float", "decimal"}, gotTag), tag == "decimal" && gotTag == tag:
		return gotText == text || sameNumber(gotText, text)
	case tag == "float" && gotTag == tag:
		return sameFloat(gotText, text, 64)
	case tag == "float32" && (gotTag == tag || gotTag == "float"):
		return sameFloat(gotText, text, 32)
	case tag == "time" && gotTag == tag:
		g, err := time.Parse(time.RFC3339Nano, gotText)
		return err == nil && g.UTC().Format(time.RFC3339Nano) == text
	}
	return gotTag == tag && gotText == text
}

func sameNumber(a, b string) bool {
	x, _ := new(big.Rat).SetString(a)
	y, _ := new(big.Rat).SetString(b)
	return x != nil && y != nil && x.Cmp(y) == 0 && (a[0] == '-') == (b[0] == '-')
}

func sameFloat(a, b string, bits int) bool {
	x, err := strconv.ParseFloat(a, bits)
	y, _ := strconv.ParseFloat(b, bits)
	return err == nil && fmt.Sprint(x) == fmt.Sprint(y) // unlike ==, right for NaN and -0
}

// compareRows describes the first difference.
func compareRows(got, want []any) error {
	for i := range min(len(got), len(want)) {
		if !same(got[i], want[i]) {
			return fmt.Errorf("row %d of %d: got %.400s, want %.400s", i+1, len(got), encode(got[i]), encode(want[i]))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d rows, want %d: %.200s", len(got), len(want), encode(got))
	}
	return nil
}

// idOf returns the id of a row, tagged or not.
func idOf(row any) int {
	fields, _ := row.(object)
	_, text := split(fields["id"])
	id, _ := strconv.Atoi(text)
	return id
}
