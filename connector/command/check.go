package command

// The nyala check command.

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"nyala/connector"
	"nyala/store/vfs"
)

func (p *program) checkCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "check DATA_DIR",
		Short: "Verify all files of a stopped node",
		Long: `Verifies all files in the data directory of a stopped node: its write-ahead log, its catalog, and
the rows and keys of its tablets. Reports each problem with its file and position, but repairs
nothing. The exit status is 0 only if all files are intact.`,
		Example: `  nyala check data/n1`,
		Args:    arguments("DATA_DIR"),
		RunE:    func(_ *cobra.Command, args []string) error { return p.check(args[0]) },
	}
}

func (p *program) check(dir string) error {
	r, err := connector.CheckData(vfs.OS(), filepath.ToSlash(filepath.Clean(dir)))
	if err != nil {
		return err
	}
	for _, problem := range r.Problems {
		if _, err := fmt.Fprintln(p.stdout, problem); err != nil {
			return err
		}
	}
	if len(r.Problems) > 0 {
		return fmt.Errorf(
			"%s is damaged (%s): if the other nodes are healthy, move the directory aside and start this node with an empty one",
			dir, plural(len(r.Problems), "problem"))
	}
	fmt.Fprintf(p.stdout, "%s is intact: node %s of cluster %s, incarnation %s, %s\n", dir, r.Identity.Node, r.Identity.Cluster,
		r.Identity.Incarnation, plural(r.Tablets, "tablet"))
	return nil
}
