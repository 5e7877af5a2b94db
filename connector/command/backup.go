package command

// The nyala backup commands, and the backups section of the status page.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/vault"
	"nyala/store"
)

func (p *program) backupCommand() *cobra.Command {
	return onlyCommands(&cobra.Command{Use: "backup", Short: "Create, list and verify backups"},
		p.backupCreateCommand(), p.backupListCommand(), p.backupVerifyCommand())
}

func (p *program) backupCreateCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "create --to DIR",
		Short: "Back up a running cluster",
		Long: `Backs up all tables, with their definition, checkpoints and dead letters. Only files that the
destination lacks are uploaded, so an interrupted backup resumes when you run it again.

The node writes the backup, with its own credentials. Its file must have the destination in
node.destinations or in backups.

If a table is damaged, the backup is stored without it. The command then names it, and fails.`,
		Example: "  nyala backup create --to s3://vault/tracking\n  nyala backup create --to /mnt/backups",
		Args:    arguments(),
	}
	to := c.Flags().String("to", "", "a `directory` on the node, or a URL of S3 or WebHDFS (default: the only one in backups)")
	asJSON := c.Flags().Bool("json", false, "print the result as JSON")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, _ []string) error {
		query := url.Values{}
		if c.Flags().Changed("to") {
			query.Set("to", *to)
		}
		done, err := p.followEvents(client.Do(ctx, http.MethodPost, "/api/v1/backups", query, nil))
		if err != nil {
			return err
		}
		p.printWarnings(done)
		if *asJSON {
			return p.printJSON(done)
		}
		_, err = fmt.Fprintf(p.stdout, "Backup %s is complete: %s, %s, of which %s were uploaded.\n",
			done.Backup.ID, plural(len(done.Backup.Tables), "table"), size(done.Backup.Bytes), size(done.Bytes))
		return err
	})
	return c
}

// followEvents shows the progress in a response, and returns its result.
func (p *program) followEvents(res *http.Response, err error) (api.BackupEvent, error) {
	if err != nil {
		return api.BackupEvent{}, err
	}
	defer res.Body.Close()
	line := &progressLine{p: p}
	defer line.end()
	for in := json.NewDecoder(res.Body); ; {
		var e api.BackupEvent
		if err := in.Decode(&e); errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF {
			return e, errors.New("the node has closed the connection: run the command again to resume")
		} else if err != nil || e.Step == "" {
			return e, err
		}
		line.show(e.Step, e.Progress)
	}
}

func (p *program) printWarnings(e api.BackupEvent) {
	for _, w := range e.Warnings {
		fmt.Fprintln(p.stderr, "warning:", w)
	}
}

// withVault completes a command that reads backups without a cluster.
func (p *program) withVault(c *cobra.Command, run func(context.Context, *vault.Vault, []vault.ID) error) *cobra.Command {
	from := c.Flags().String("from", "", "a `directory` on this machine, s3://BUCKET/PREFIX or webhdfs://HOST:PORT/PATH")
	config := c.Flags().String("config", "", "take the S3 or HDFS settings from this configuration `file`; also NYALA_CONFIG")
	c.Args = arguments()
	c.RunE = func(c *cobra.Command, _ []string) (err error) {
		var d configs.Destination
		if d.To, err = backup.ParseLocation("from", *from); err != nil {
			return usageError("%v", err)
		}
		if name := cmp.Or(*config, p.getenv("NYALA_CONFIG")); name != "" && !configs.IsDirectory(d.To) {
			file, err := configs.Load(name, configs.ForBackups())
			if err != nil {
				return err
			}
			var known bool
			d.S3, known = file.DestinationAt(d.To)
			d.HDFS = file.HDFSAt(d.To)
			if !known && *config != "" {
				return usageError("%s has no settings for %s: omit --config to take them from the environment", name, d.To)
			}
		}
		v, err := vault.Open(d, p.places())
		if err != nil {
			return err
		}
		defer v.Close()
		ids, err := v.IDs(c.Context())
		if err != nil || len(ids) == 0 {
			return cmp.Or(err, fmt.Errorf("there is no complete backup in %s", v.URI("")))
		}
		return run(c.Context(), v, ids)
	}
	return c
}

func (p *program) backupListCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "list --from DIR", Short: "List the backups, without a cluster",
		Example: "  nyala backup list --from s3://vault/tracking",
	}
	asJSON := c.Flags().Bool("json", false, "print the backups as JSON")
	return p.withVault(c, func(ctx context.Context, v *vault.Vault, ids []vault.ID) (unread error) {
		all, g := []api.Backup{}, newGrid("BACKUP", "CLUSTER", ">AGE", ">ROWS", ">SIZE", "TABLES")
		for _, id := range ids {
			m, err := v.Read(ctx, id)
			if err != nil {
				unread = errors.Join(unread, err)
				continue
			}
			b, rows, names := m.Describe(), int64(0), []string{}
			for _, t := range b.Tables {
				rows, names = rows+t.Rows, append(names, t.Name)
			}
			for _, t := range b.Lacks {
				names = append(names, "INCOMPLETE: lacks "+t.Name)
			}
			all = append(all, b)
			g.add(b.ID, b.Cluster, time.Since(b.Time).Round(time.Second), count(rows), size(b.Bytes), strings.Join(names, ", "))
		}
		if *asJSON {
			return errors.Join(p.printJSON(all), unread)
		}
		return errors.Join(g.write(p.stdout), unread)
	})
}

// verifiedBackup is an element of the output of nyala backup verify --json.
type verifiedBackup struct {
	ID     vault.ID          `json:"id"`
	Intact bool              `json:"intact"`
	Errors []string          `json:"errors,omitempty"`
	Lacks  []api.LackedTable `json:"lacks,omitempty"`

	lacksText string
}

func (b verifiedBackup) String() string {
	lines := slices.Clone(b.Errors)
	if b.Lacks != nil {
		lines = append(lines, "incomplete: "+b.lacksText)
	}
	return string(b.ID) + ": " + cmp.Or(strings.Join(lines, "\n"+string(b.ID)+": "), "intact")
}

func (p *program) backupVerifyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify --from DIR",
		Short: "Check every hash of the backups, without a cluster",
		Long: `Reads every object once, and names those that are damaged or missing. The exit status is then 3.
It also names the tables that an incomplete backup lacks, and exits with 3 if that is the newest one.

Backups share objects. Delete a damaged one, so that the next backup uploads it again.`,
		Example: "  nyala backup verify --from s3://vault/tracking",
	}
	only := c.Flags().String("backup", "", "verify only the backup with this `id`")
	asJSON := c.Flags().Bool("json", false, "print the results as JSON")
	return p.withVault(c, func(ctx context.Context, v *vault.Vault, ids []vault.ID) error {
		if *only != "" {
			ids = []vault.ID{vault.ID(*only)}
		}
		var all []verifiedBackup
		checked := map[store.Object]error{}
		for _, id := range ids {
			b, err := p.verifyBackup(ctx, v, id, checked)
			if err != nil {
				return err
			}
			all = append(all, b)
			if !*asJSON {
				fmt.Fprintln(p.stdout, b)
			}
		}
		if *asJSON {
			if err := p.printJSON(all); err != nil {
				return err
			}
		}
		if slices.ContainsFunc(all, func(b verifiedBackup) bool { return !b.Intact }) {
			return &exitError{exitNotHealthy, errors.New("not all backups are intact: delete the damaged files, and take a new backup")}
		}
		if newest := all[len(all)-1]; newest.Lacks != nil {
			return &exitError{exitNotHealthy, fmt.Errorf("backup %s is incomplete: see nyala status, and take a new backup", newest.ID)}
		}
		return nil
	})
}

// verifyBackup describes a backup's damage. It adds to checked, and does not read those objects again.
func (p *program) verifyBackup(ctx context.Context, v *vault.Vault, id vault.ID, checked map[store.Object]error) (verifiedBackup, error) {
	m, err := v.Read(ctx, id)
	if errors.Is(err, vault.ErrDamaged) {
		return verifiedBackup{ID: id, Errors: []string{err.Error()}}, nil
	} else if err != nil {
		return verifiedBackup{}, err
	}
	fresh := slices.DeleteFunc(m.Objects(), func(o store.Object) bool { _, done := checked[o]; return done })
	line := &progressLine{p: p}
	defer line.end()
	line.count("verifying "+string(id), 0, vault.Size(fresh), api.UnitBytes)
	bad, err := v.Verify(ctx, fresh, func(bytes int64) {
		line.meter.Add(bytes)
		line.show(line.meter.Report())
	})
	for _, o := range fresh {
		checked[o] = bad[o]
	}
	damage := m.Damage(checked)
	return verifiedBackup{ID: id, Intact: damage == nil, Errors: damage, Lacks: m.Describe().Lacks, lacksText: m.LacksText()}, err
}

func (p *page) backups(backups []api.BackupSchedule) {
	g := newGrid("TO", "NODE", "STATE", "LAST", ">AGE")
	for _, b := range backups {
		age := "-"
		if b.Last != "" || b.OverdueSeconds > 0 {
			age = (time.Duration(b.AgeSeconds) * time.Second).String()
		}
		g.add(b.To, b.Node, p.paint(b.Reason == "" && b.OverdueSeconds == 0, b.State), cmp.Or(b.Last, "-"), age)
	}
	p.section("Backups", g)
}
