package command

// Decimal parsing of integer flags.

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// decimal wraps an integer flag so that it accepts only decimal digits. pflag itself would read
// 0010 as eight and 0x10 as sixteen.
type decimal struct{ pflag.Value }

var integerPattern = regexp.MustCompile(`^([+-]?)0*([0-9]+)$`)

// Set implements pflag.Value.
func (d decimal) Set(text string) error {
	m := integerPattern.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return fmt.Errorf("want an integer, such as 10")
	}
	return d.Value.Set(m[1] + m[2])
}

// decimalNumbers wraps every integer flag of c and its subcommands in a decimal.
func decimalNumbers(c *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			switch f.Value.Type() {
			case "int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64":
				if _, done := f.Value.(decimal); !done {
					f.Value = decimal{f.Value}
				}
			}
		})
	}
	for _, sub := range c.Commands() {
		decimalNumbers(sub)
	}
}
