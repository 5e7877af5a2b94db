package command

// The nyala table drop command.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) tableDropCommand() *cobra.Command {
	var yes, asJSON bool
	c := &cobra.Command{
		Use:   "drop TABLE",
		Short: "Delete a table with its rows and connectors",
		Long: `Deletes a table with all of its rows, and the connectors that wrote to it with their checkpoints and
dead letters. It also removes them, and the table's exports, from the cluster's definition. Exported
files stay.

Tables and connectors that are later created with the same names start from scratch. They read from
start_from, regardless of what their consumer group has committed.`,
		Example: "  nyala table drop events\n  nyala table drop events --yes",
		Args:    arguments("TABLE"),
	}
	t := p.target(c)
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&asJSON, "json", false, "print what was dropped as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		name := args[0]
		if !yes && !isTerminal(p.stdin) {
			return usageError("to drop table %s without confirmation, pass --yes", name)
		}
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		if !yes {
			var s api.Status
			if _, err := getStatus(c.Context(), client, api.TabletsNone, &s); err != nil {
				return err
			}
			if err := p.confirmDrop(&s, name); err != nil {
				return err
			}
		}
		var out api.DroppedTable
		if _, err := call(c.Context(), client, http.MethodDelete, "/api/v1/tables/"+name, nil, &out); err != nil {
			return err
		}
		if asJSON {
			return p.printJSON(out)
		}
		text := fmt.Sprintf("Dropped table %s with %s", name, plural(out.Tablets, "tablet"))
		if len(out.Connectors) > 0 {
			text += ", and " + strings.Join(out.Connectors, ", ") + ", which wrote to it"
		}
		text += ".\n"
		if out.Clearing {
			text += "Dead letters are still being deleted. The names can be reused after that.\n"
		}
		_, err = p.stdout.Write([]byte(text))
		return err
	}
	return c
}

// confirmDrop prompts the user to retype the table's name, and returns an error if the reply
// differs.
func (p *program) confirmDrop(s *api.Status, name string) error {
	i := slices.IndexFunc(s.Tables, func(t api.Table) bool { return t.Name == name })
	if i < 0 {
		return usageError("table %s does not exist: nyala table list shows all tables", name)
	}
	fmt.Fprintf(p.stderr, "This permanently deletes table %s with %s and %s. Type its name to continue: ",
		name, rowsOf(s.Tables[i]), sizeText(s.Tables[i]))
	answer, err := p.readAnswer()
	if answer != name {
		return fmt.Errorf("table %s was not dropped: got %q, want its name", name, answer)
	}
	return err
}
