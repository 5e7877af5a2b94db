package dialect

// The adaptation of casts.

import "strings"

// types maps names without a modifier to DuckDB's. Its float has 32 bits, and its numeric three decimals.
var types = map[string]string{
	"float":   "double",
	"numeric": "decimal(38,12)",
	"decimal": "decimal(38,12)",
	"dec":     "decimal(38,12)",
	"jsonb":   "json",
	"name":    "text",
}

// isType reports whether a name is the type in x::type, CAST(x AS type) or type 'text'.
func (a *adapter) isType(i int) bool {
	previous := a.in.At(i - 1)
	isInCast := a.in.At(a.around[i].opener-1).isAny("cast", "try_cast")
	return previous.Is("::") || isInCast && previous.Is("as") || a.in.At(i+1).Kind == String
}

func (a *adapter) adaptType(i int) {
	literal := ""
	if operand := a.in.At(i - 2); operand.Kind == String {
		literal = operand.Value()
	}
	if strings.HasPrefix(literal, "{") && a.in.At(i+1).Is("[") { // DuckDB's arrays have square brackets
		a.calls[i-2] = append(a.calls[i-2], "array_in")
		a.out[i-2].Text += ")"
	}
	switch name := a.in[i].name(); name {
	case "regclass", "regtype", "regnamespace", "regproc":
		a.usesCatalog = true
		if a.in.At(i + 1).Is("[") {
			a.replaceWord(i, "text")
			return
		}
		a.castByCall(i, name)
		if literal != "" && a.in.At(i+1).Is("::") && a.in.At(i+2).Is("text") {
			a.castByCall(i+2, name) // from the OID back to the name
		}
	case "bytea":
		// In DuckDB, \x applies only to the next two digits.
		if isHexFormat(literal) {
			a.castByCall(i, "bytea")
		}
	default:
		if types[name] == types["numeric"] {
			a.castThroughText(i)
		}
		if types[name] != "" && !a.in.At(i+1).Is("(") {
			a.replaceWord(i, types[name])
		}
	}
}

// decimalText is the macro that prints a number for a cast to a decimal.
const decimalText = "decimal_text"

// castThroughText adds a step to the cast whose type is at i. DuckDB scales a float in its own precision, so
// the real 1000000 would become the decimal 999999.98.
func (a *adapter) castThroughText(i int) {
	previous, start, opener := a.in.At(i-1), a.around[i].operand, a.around[i].opener
	switch {
	case previous.Is("::") && a.startsOperand(start):
		a.calls[start] = append(a.calls[start], decimalText)
		a.out[i-1].Text = ")::"
	case previous.Is("as") && a.in.At(opener-1).isAny("cast", "try_cast"):
		a.out[opener].Text += decimalText + "("
		a.out[i-1].Text = ") " + previous.Text
	}
}

// startsOperand reports whether a token is certainly the start of an operand. The brackets in avg (x) are not.
func (a *adapter) startsOperand(i int) bool {
	previous := a.in.At(i - 1)
	isOperator := previous.Kind == Symbol && !previous.isAny(")", "]", "}", ".", "::")
	return isOperator || previous.isAny(beforeOperand...)
}

func isHexFormat(text string) bool {
	digits, ok := strings.CutPrefix(text, `\x`)
	return ok && !strings.Contains(digits, `\`)
}

// castByCall replaces the cast whose type is at i with a call.
func (a *adapter) castByCall(i int, function string) {
	switch {
	case i >= 2 && a.in[i-1].Is("::"):
		start := a.around[i].operand
		a.calls[start] = append(a.calls[start], function)
		a.out[i-1], a.out[i] = Token{}, Token{Kind: Symbol, Text: ")"}
	case a.in.At(i-1).Is("as") && a.in.At(i+1).Is(")"):
		a.out[a.around[i].opener-1].Text = function
		a.out[i-1], a.out[i] = Token{}, Token{}
	}
}
