package command

// The progress of nyala apply --rebuild, and the nyala table cancel-rebuild command.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/internal/wait"
)

// awaitRebuild shows a rebuild's progress until it has stored the plan's revision. timeout limits
// only the time without a response.
func (p *program) awaitRebuild(ctx context.Context, client *api.Client, plan api.Plan, timeout time.Duration) error {
	began, line := time.Now(), &progressLine{p: p, steps: true}
	defer line.end()
	for answered := began; ctx.Err() == nil && time.Since(answered) < timeout; wait.Sleep(ctx, 5*progressPoll) {
		var progress api.RevisionProgress
		if client.Get(ctx, definitionPath+"/progress", nil, &progress) != nil {
			continue
		}
		answered = time.Now()
		r := progress.Rebuild
		if r == nil || r.Revision != plan.Revision || r.Table != plan.Rebuild {
			line.end()
			return p.reportRebuild(ctx, client, plan, progress.RebuildError)
		}
		if r.Copied < r.Rows {
			line.show(r.Step, &api.Progress{Done: r.Copied, Total: r.Rows, Unit: api.UnitRows, RemainingSeconds: r.RemainingSeconds})
		} else if r.Rows > 0 || time.Since(began) > time.Second { // the rows are counted first
			line.show(r.Step, nil)
		}
	}
	return fmt.Errorf("the cluster continues the rebuild: see nyala status, or run nyala table cancel-rebuild %s", plan.Rebuild)
}

// reportRebuild reports how a rebuild ended. Another change may have taken its revision's number.
func (p *program) reportRebuild(ctx context.Context, client *api.Client, plan api.Plan, failure string) error {
	var all []api.Revision
	if err := client.Get(ctx, definitionPath+"/revisions", nil, &all); err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(r api.Revision) bool { return r.Revision == plan.Revision && r.Origin == api.OriginRebuild }) {
		fmt.Fprintf(p.stderr, "Table %s is rebuilt. The old one is %[1]s_before_%d.\n", plan.Rebuild, plan.Revision)
		return nil
	}
	if failure == "" {
		return fmt.Errorf("the rebuild of table %s was cancelled, and changed nothing", plan.Rebuild)
	}
	fmt.Fprintln(p.stderr, failure)
	return fmt.Errorf("table %s was not rebuilt: correct the rows or the definition, and run the command again", plan.Rebuild)
}

func (p *program) cancelRebuildCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "cancel-rebuild TABLE",
		Short: "Stop the rebuild of a table",
		Long: `Stops nyala apply --rebuild, and deletes its partial copy. The table and the definition stay as they
were. After a rebuild that stopped by itself, it removes the note from nyala status.`,
		Example: "  nyala table cancel-rebuild events",
		Args:    arguments("TABLE"),
	}
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		_, err := call(ctx, client, http.MethodDelete, "/api/v1/tables/"+args[0]+"/rebuild", nil, &struct{}{})
		if err == nil {
			fmt.Fprintln(p.stdout, "The rebuild is cancelled, and changed nothing.")
		}
		return err
	})
	return c
}
