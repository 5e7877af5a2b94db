package schema

import (
	"strings"
	"testing"
)

func TestCombine(t *testing.T) {
	nines := strings.Repeat("9", DecimalDigitsMax)
	for _, line := range []string{ // rule, type, stored, given, result
		"sum int8 126 1 127", "sum int8 127 1 overflow", "sum int8 -127 -1 -128", "sum int8 -128 -1 overflow",
		"sum int32 2147483647 1 overflow", "sum int64 NULL 5 5", "sum int64 5 NULL 5", "sum int64 -5 3 -2",
		"sum int64 9223372036854775807 1 overflow", "sum int64 -9223372036854775808 -9223372036854775808 overflow",
		"sum decimal(3,1) 99.8 0.1 99.9", "sum decimal(3,1) -99.9 -0.1 overflow",
		"sum decimal(38,0) 9223372036854775807 1 9223372036854775808", "sum decimal(38,0) -18446744073709551616 1 -18446744073709551615",
		"sum decimal(38,0) N N overflow", "sum decimal(38,0) -N -N overflow", "sum decimal(38,0) N -N 0",
		"sum float64 0.5 1 1.5", "sum float64 1e308 1e308 overflow", "sum float64 NULL NaN overflow",
		"min string b a a", "min string a b a", "min int64 NULL 3 3", "min int64 3 NULL 3",
		"max bool false true true", "max float64 2 1 2", "max int64 NULL -3 -3",
		"first int64 1 2 1", "first int64 NULL 2 2", "first int64 NULL NULL NULL",
	} {
		f := strings.Fields(strings.NewReplacer("NULL", "NULL", "NaN", "NaN", "N", nines).Replace(line))
		c, err := ParseColumnType(f[1])
		c.Merge = MergeRule(f[0])
		values := [2]Value{Null, Null}
		for i := range values {
			if f[2+i] != "NULL" && err == nil {
				values[i], err = ParseValue(c.Type, f[2+i])
			}
		}
		got := "overflow"
		if v, ok := c.Combine(values[0], values[1]); ok {
			got = string(c.AppendText(nil, v))
		}
		if got != f[4] || err != nil || !c.Merge.Accepts(c.Type) {
			t.Errorf("%s: got %s, error %v", line, got, err)
		}
	}
}
