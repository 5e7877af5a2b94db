package command

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestConflictingFlagsAreNamed(t *testing.T) {
	nyala(nil, "scan", "t", "--aggregate", "count", "--order", "key").want(t, exitUsage, "",
		"nyala: --aggregate and --order cannot be used together: remove one of them\n")
	pairs := 0
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			for _, group := range f.Annotations[exclusiveAnnotation] {
				pairs++
				args := strings.Fields(c.CommandPath())[1:]
				for name := range strings.FieldsSeq(group) {
					args = append(args, "--"+name+"=1")
				}
				nyala(nil, args...).want(t, exitUsage, "", "cannot be used together")
			}
		})
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	root := newRoot(&program{}, tools)
	for _, name := range []string{"run", "scan", "dead-letters"} {
		c, _, _ := root.Find([]string{name})
		walk(c)
	}
	if pairs < 20 {
		t.Errorf("found %d pairs of flags: cobra may have renamed its annotation", pairs)
	}
}

func TestMainHelpStartsWithTenEverydayCommands(t *testing.T) {
	help := nyala(nil, "--help").stdout
	if strings.Contains(help, ":\n\n") {
		t.Errorf("a heading is empty:\n%s", help)
	}
	_, rest, _ := strings.Cut(help, "\n\nEveryday commands:\n")
	group, _, _ := strings.Cut(rest, "\n\n")
	var names []string
	for line := range strings.Lines(group) {
		names = append(names, strings.Fields(line)[0])
	}
	if got, want := strings.Join(names, " "), "apply config connector dead-letters demo run scan sql status table"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
