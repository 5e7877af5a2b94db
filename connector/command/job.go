package command

// The nyala job commands.

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/internal/progress"
)

const jobsPath = "/api/v1/jobs"

func (p *program) jobCommand() *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the running, waiting and scheduled jobs", Args: arguments()}
	return onlyCommands(&cobra.Command{Use: "job", Short: "List or cancel rebuilds, restores, purges, replays, backups and exports"},
		showing(p, list, jobsPath, "print the jobs as JSON", p.showJobs), p.cancelJobCommand())
}

func (p *program) showJobs(jobs []api.Job) error {
	if len(jobs) == 0 {
		fmt.Fprintln(p.stderr, "There are no jobs.")
		return nil
	}
	return jobGrid(jobs).write(p.stdout)
}

func jobGrid(jobs []api.Job) grid {
	g := newGrid("JOB", "SUBJECT", "NODE", "STATE", ">FOR", ">COPIED", "PROGRESS", ">LEFT", "STEP OR REASON")
	for _, j := range jobs {
		var took, copied, done, left string
		if j.Seconds > 0 {
			took = (time.Duration(j.Seconds) * time.Second).String()
		}
		if j.Bytes > 0 {
			copied = size(j.Bytes)
		}
		if j.State == api.JobRunning {
			left = "unknown"
		}
		if at := j.Progress; at != nil {
			done = progress.Amount(at)
			if at.RemainingSeconds > 0 {
				left = progress.Time(at.RemainingSeconds)
			}
		}
		g.add(j.ID, j.Subject, j.Node, j.State, took, copied, done, left, cmp.Or(j.Reason, j.Step))
	}
	return g
}

func (p *program) cancelJobCommand() *cobra.Command {
	var yes, dryRun bool
	c := &cobra.Command{
		Use:   "cancel JOB",
		Short: "Cancel a job",
		Long: `Cancels a job that nyala job list shows, without waiting until it has stopped. A scheduled backup or
export skips this turn. If the job's node is lost, run the command twice.`,
		Example: "  nyala job cancel rebuild-12",
		Args:    arguments("JOB"),
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say what a cancellation does")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var jobs []api.Job
		if err := client.Get(ctx, jobsPath, nil, &jobs); err != nil {
			return err
		}
		i := slices.IndexFunc(jobs, func(j api.Job) bool { return j.ID == args[0] })
		if i < 0 {
			return fmt.Errorf("there is no job %q, or it has ended: nyala job list shows the jobs", args[0])
		}
		j := jobs[i]
		if j.Cancellation != "" {
			fmt.Fprintf(p.stderr, "This cancels the %s of %s. %s\n", j.Kind, j.Subject, j.Cancellation)
			if !yes && !dryRun {
				if err := p.confirm(ctx, "Cancel it?"); err != nil {
					return err
				}
			}
		}
		if dryRun {
			fmt.Fprintln(p.stderr, "Dry run: nothing was changed.")
			return nil
		}
		_, err := call(ctx, client, http.MethodPost, jobsPath+"/cancel", url.Values{"job": {j.ID}}, &struct{}{})
		if err == nil {
			fmt.Fprintf(p.stderr, "Job %s is cancelled.\n", j.ID)
		}
		return err
	})
	return c
}
