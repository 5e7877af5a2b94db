package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

const commandsPage = "../../docs/reference/commands.md"

const commandsIntroduction = "*Generated from the commands' help by `make docs`. Do not edit.*" + `

# Commands

This page has what ` + "`--help`" + ` prints for each command.

Data goes to standard output, and messages go to standard error. The exit status is 0 if the command is done, 1 if it has failed, 2 for
wrong usage or configuration, and 3 if what it checks is not healthy or not equal.

| command | description |
|---|---|
`

// TestHelp compares the help of each command with the manual. With -update, it rewrites the page.
func TestHelp(t *testing.T) {
	var index, sections strings.Builder
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		path := c.CommandPath()
		r := nyala(nil, append(strings.Fields(path)[1:], "--help")...)
		if r.status != exitDone || r.stderr != "" {
			t.Errorf("%s --help: status %d, stderr %q", path, r.status, r.stderr)
		}
		if c.Hidden {
			return
		}
		if c.HasParent() {
			fmt.Fprintf(&index, "| [%s](#%s) | %s |\n", strings.TrimPrefix(path, "nyala "), strings.ReplaceAll(path, " ", "-"), c.Short)
		}
		fmt.Fprintf(&sections, "\n%s %s\n\n```text\n%s```\n", strings.Repeat("#", max(2, len(strings.Fields(path)))), path, r.stdout)
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(&program{}, tools))
	page := commandsIntroduction + index.String() + sections.String()
	if *update {
		if err := os.WriteFile(commandsPage, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if stored, err := os.ReadFile(commandsPage); string(stored) != page {
		t.Errorf("%s is stale: run make docs (read error: %v)", commandsPage, err)
	}
}
