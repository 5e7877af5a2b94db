package command

// The error for flags that exclude each other.

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// exclusiveAnnotation is where MarkFlagsMutuallyExclusive lists a flag's groups.
const exclusiveAnnotation = "cobra_annotation_mutually_exclusive"

// explainConflicts makes c and its subcommands name two flags that exclude each other. It uses the check
// of the arguments, because that runs before cobra's own check, whose message is hard to understand.
func explainConflicts(c *cobra.Command) {
	checkArguments := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if err := flagConflict(c.Flags()); err != nil || checkArguments == nil {
			return err
		}
		return checkArguments(c, args)
	}
	for _, sub := range c.Commands() {
		explainConflicts(sub)
	}
}

func flagConflict(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		for _, group := range f.Annotations[exclusiveAnnotation] {
			for other := range strings.FieldsSeq(group) {
				if err == nil && other != f.Name && flags.Changed(other) {
					err = usageError("--%s and --%s cannot be used together: remove one of them", f.Name, other)
				}
			}
		}
	})
	return err
}
