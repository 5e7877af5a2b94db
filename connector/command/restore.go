package command

// The nyala restore command.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/internal/wait"
)

const (
	restorePath       = "/api/v1/restore"
	restoreStuckLimit = 2 * time.Minute // the command stops waiting after errors for this long
)

type restoreOptions struct {
	api.RestoreRequest
	secretFiles         []string
	yes, cancel, asJSON bool
}

func (p *program) restoreCommand() *cobra.Command {
	var o restoreOptions
	c := &cobra.Command{
		Use:   "restore --from DIR",
		Short: "Restore tables from a backup",
		Long: `Verifies a backup, and then adds its tables to a running cluster of any size. It never overwrites a
table. The connectors are restored paused. After nyala connector resume, they continue exactly where
the backup ends.

The nodes read the backup, so their files must have its location in node.destinations or in backups.
The cluster continues a restore if this command or a node stops. Run it again to see the progress.

--table follows a table through renames and rebuilds, and takes the last backup that has it. With
--as, its connectors and their consumer groups get the suffix -NAME, and no dead_letter_topic. A table
follows cluster.replicas, unless it has its own replicas and there are enough nodes.

The rows of cold ranges are restored to the local disks, if they fit. With --cold-to, their files go
to that prefix instead, which must be at or below one of node.destinations.`,
		Example: `  nyala restore --from s3://vault/tracking
  nyala restore --from /mnt/backups --backup 20261120T060000Z-1f2e3d4c --table events --as events_friday
  nyala restore --from s3://vault/tracking --cold-to s3://lake/cold
  nyala restore --cancel`,
		Args: arguments(),
	}
	f := c.Flags()
	f.StringVar(&o.From, "from", "", "a `directory` on the node, s3://BUCKET/PREFIX or webhdfs://HOST:PORT/PATH")
	f.StringVar(&o.Backup, "backup", "", "the backup's `id` (default: the newest)")
	f.StringVar(&o.Table, "table", "", "restore only this `table`, by its current or former name")
	f.StringVar(&o.As, "as", "", "restore --table under this `name`")
	f.StringArrayVar(&o.secretFiles, "hash-secret-file", nil, "`file` with a connector's hash_secret; may be repeated")
	f.StringVar(&o.ColdTo, "cold-to", "", "put the backup's cold files below this `prefix`, instead of on the local disks")
	f.BoolVar(&o.RetainAll, "retain-all", false, "remove range.retain and expire from the restored tables")
	f.BoolVar(&o.WithoutDefinition, "without-definition", false, "leave the tables and connectors out of the definition")
	f.BoolVar(&o.AcceptTimestamps, "accept-timestamps", false, "restore even if that moves the cluster's timestamps far ahead")
	f.BoolVar(&o.DryRun, "dry-run", false, "only show what would be restored")
	f.BoolVar(&o.yes, "yes", false, "skip confirmation")
	f.BoolVar(&o.asJSON, "json", false, "print the plan as JSON")
	f.BoolVar(&o.cancel, "cancel", false, "stop the running restore, and delete what it has copied")
	for _, other := range []string{"from", "backup", "table", "as", "cold-to", "dry-run", "json"} {
		c.MarkFlagsMutuallyExclusive("cancel", other)
	}
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, _ []string) error {
		for _, name := range []string{"backup", "table", "as", "cold-to"} {
			if f.Changed(name) && f.Lookup(name).Value.String() == "" {
				return usageError("--%s is empty: pass a value, or omit it", name)
			}
		}
		if !o.cancel {
			return p.restore(ctx, client, o)
		}
		_, err := call(ctx, client, http.MethodDelete, restorePath, nil, &struct{}{})
		if err == nil {
			fmt.Fprintln(p.stdout, "The restore is cancelled.")
		}
		return err
	})
	return c
}

func (p *program) restore(ctx context.Context, client *api.Client, o restoreOptions) error {
	q := o.RestoreRequest
	for _, name := range o.secretFiles {
		secret, err := os.ReadFile(name)
		if err != nil {
			return usageError("--hash-secret-file: %v", errors.Unwrap(err)) // the name may be the secret
		}
		q.HashSecrets = append(q.HashSecrets, string(secret), strings.TrimRight(string(secret), "\r\n"))
	}
	q.DryRun = true
	e, err := p.followEvents(client.Do(ctx, http.MethodPost, restorePath, nil, q))
	if err != nil {
		return err
	}
	if err := p.showRestore(e, o.asJSON); err != nil || o.DryRun {
		return err
	}
	if e.Restore.Begun {
		fmt.Fprintf(p.stderr, "An earlier command began this restore, as revision %d. It is not repeated.\n", e.Restore.Revision)
		return p.awaitRestore(ctx, client, e.Restore)
	}
	if !o.yes {
		if err := p.confirm(ctx, "Restore?"); err != nil {
			return err
		}
	}
	q.DryRun, q.Backup = false, e.Restore.ID
	if e, err = p.followEvents(client.Do(ctx, http.MethodPost, restorePath, nil, q)); err != nil {
		return err
	}
	return p.awaitRestore(ctx, client, e.Restore)
}

func (p *program) showRestore(e api.BackupEvent, asJSON bool) error {
	defer p.printWarnings(e)
	if asJSON {
		return p.printJSON(e)
	}
	fmt.Fprintf(p.stdout, "Backup %s of cluster %s, taken at %s:\n", e.Restore.ID, e.Restore.Cluster, e.Restore.Time.Format(time.RFC3339))
	g := newGrid("TABLE", ">ROWS", ">SIZE", ">REPLICAS", "CONNECTORS")
	for _, t := range e.Restore.Tables {
		g.add(t.Name, count(t.Rows), size(t.Bytes), t.Replicas, strings.Join(t.Connectors, ", "))
	}
	err := g.write(p.stdout)
	if e.Restore.Space != "" {
		fmt.Fprintln(p.stderr, "note:", e.Restore.Space)
	}
	return err
}

// awaitRestore shows the progress of a restore until it has ended.
func (p *program) awaitRestore(ctx context.Context, client *api.Client, plan *api.RestorePlan) error {
	printed, pauses := "", wait.Jittered(20*time.Millisecond, 300*time.Millisecond)
	line := &progressLine{p: p}
	defer line.end()
	for well := time.Now(); time.Since(well) < restoreStuckLimit && wait.Sleep(ctx, pauses.NextBackOff()); {
		var r api.RestoreProgress
		err := client.Get(ctx, restorePath, nil, &r)
		switch {
		case err != nil:
			r.Errors = []string{err.Error()}
		case r.Backup != plan.ID || r.Revision != plan.Revision:
			line.end()
			return p.reportRestore(ctx, client, plan)
		case r.Errors == nil:
			well = time.Now()
		}
		if why := strings.Join(r.Errors, "; "); why != "" && why != printed {
			printed = why
			line.end()
			fmt.Fprintln(p.stderr, "waiting:", why)
		}
		if err == nil {
			line.show("copying", &api.Progress{Done: r.Copied, Total: r.Bytes, Unit: api.UnitBytes, RemainingSeconds: r.RemainingSeconds})
		}
	}
	return errors.New("the cluster continues the restore: run the command again to wait for it, or run nyala restore --cancel")
}

// reportRestore reports how a restore ended. Another change may have taken its revision's number.
func (p *program) reportRestore(ctx context.Context, client *api.Client, plan *api.RestorePlan) error {
	var all []api.Revision
	if err := client.Get(ctx, definitionPath+"/revisions", nil, &all); err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(r api.Revision) bool { return r.Revision == plan.Revision && r.Origin == api.OriginRestore }) {
		return errors.New("the restore was cancelled")
	}
	fmt.Fprintf(p.stderr, "Restored %s.\n", plural(len(plan.Tables), "table"))
	for _, t := range plan.Tables {
		for _, k := range t.Connectors {
			fmt.Fprintf(p.stderr, "To continue from Kafka, run: nyala connector resume %s\n", k)
		}
	}
	return nil
}
