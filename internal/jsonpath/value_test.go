package jsonpath

import (
	"cmp"
	"encoding/json"
	"math/big"
	"regexp"
	"strings"
	"testing"
)

// ascending has equal values on each line. A line of numbers starts with their common spelling.
var ascending = []string{
	`null`,
	`-1e400 -10E+399`, `-120 -1.2e2`, `-9`, `-0.5 -5e-1`,
	`0 -0 0.000 0e7`,
	`1.5e-30 0.15e-29`, `0.001 1e-3 0.00100`, `5.25`, `9`, `100 1e2`, `100.4`, `120 120.0 1.2e2 12000e-2`,
	`9007199254740992`, `9007199254740993 9007199254740993.0`, `1e30 1000000000000000000000000000000`, `1e400`,
	`""`, `"120"`, `"9"`, `"a" "\u0061"`, `"a\"" "a\u0022"`, `"é" "\u00e9"`,
	`false`, `true`, `[1]`, `{"a":1}`,
}

func TestValuesCompareByTypeAndExactValue(t *testing.T) {
	for i, line := range ascending {
		equal := strings.Fields(line)
		for _, a := range equal {
			if got := AppendNumber(nil, []byte(a)); KindOf([]byte(a)) == Number && string(got) != equal[0] {
				t.Errorf("%s is spelled %s, want %s", a, got, equal[0])
			}
			for j, other := range ascending {
				for b := range strings.FieldsSeq(other) {
					if got := Compare(ValueOf([]byte(a)), ValueOf([]byte(" "+b+"\n"))); got != cmp.Compare(i, j) {
						t.Errorf("%s and %s: got %d, want %d", a, b, got, cmp.Compare(i, j))
					}
				}
			}
		}
	}
}

// FuzzCompare checks numbers against math/big. Other text must merely not cause a panic.
func FuzzCompare(f *testing.F) {
	all := strings.Fields(strings.Join(ascending, " ") + " 1e99999999999999999999 - . e")
	for i := 1; i < len(all); i++ {
		f.Add(all[i-1], all[i])
	}
	isNumber := regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d{1,3})?$`).MatchString
	exact := func(text string) *big.Rat {
		r, _ := new(big.Rat).SetString(text)
		return r
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		got := Compare(ValueOf([]byte(a)), ValueOf([]byte(b)))
		x, y := string(AppendNumber(nil, []byte(a))), string(AppendNumber(nil, []byte(b)))
		if !isNumber(a) || !isNumber(b) {
			return
		}
		if want := exact(a).Cmp(exact(b)); got != want || (x == y) != (want == 0) {
			t.Errorf("%s and %s: got %d, and the spellings %s and %s, want %d", a, b, got, x, y, want)
		}
		if !json.Valid([]byte(x)) || exact(x).Cmp(exact(a)) != 0 {
			t.Errorf("%s is spelled %s", a, x)
		}
	})
}
