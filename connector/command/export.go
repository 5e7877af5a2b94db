package command

// The nyala export command.

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/read/query"
	"nyala/store/schema"
	"nyala/store/vfs"
)

type exportOptions struct {
	to, manifest, since string
	at                  int64
	textUUID            bool
	s3                  configs.S3
}

func (p *program) exportCommand() *cobra.Command {
	var o exportOptions
	var at, uuid string
	c := &cobra.Command{
		Use:   "export TABLE --to DIR",
		Short: "Write a consistent snapshot of a table as Parquet files",
		Long: `Writes a snapshot of a table to DIR/TABLE as standard Parquet files. Rows are sorted by primary key,
and each range has its own directory. _manifest.json records the snapshot's timestamp, its files,
and the Kafka offsets that it covers. The manifest is written last, so an export without one is
incomplete. Polars rejects a directory that has the manifest among the Parquet files. For Polars,
use --manifest to put it outside DIR/TABLE.

With --since, only new and changed rows are written, and the deleted keys are written to
DIR/TABLE.deleted.

For s3://, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. For a server other than
Amazon S3, also set AWS_ENDPOINT_URL.

For webhdfs:// and swebhdfs://, set HADOOP_USER_NAME, or for Kerberos NYALA_HDFS_PRINCIPAL and
NYALA_HDFS_KEYTAB_FILE. NYALA_HDFS_NAMENODES lists the NameNodes of a nameservice, and
NYALA_HDFS_CA_FILE has the CA of their certificates.`,
		Example: `  nyala export events --to exports/2026-11-20
  nyala export events --to exports --manifest exports/events.json
  nyala export events --to s3://lake/tuesday --since s3://lake/monday/events/_manifest.json
  nyala export events --to exports/spark --uuid text
  nyala export events --to exports/ten --at 2026-11-20T10:00:00Z`,
		Args: arguments("TABLE"),
	}
	t := p.target(c)
	c.Flags().StringVar(&o.to, "to", "", "write to this local `directory`, s3://BUCKET/PREFIX or webhdfs://HOST:PORT/PATH")
	c.Flags().StringVar(&o.since, "since", "", "write only the changes since the export that has this `manifest`")
	c.Flags().StringVar(&o.manifest, "manifest", "",
		"write the manifest to this `file`, outside of DIR/TABLE (default: DIR/TABLE/_manifest.json)")
	c.Flags().StringVar(&at, "at", "",
		"read the table as of this `time`: 2026-11-20T10:00:00Z, '2026-11-20 10:00' or '5m ago' (default: now)")
	c.Flags().StringVar(&uuid, "uuid", "binary", "write UUIDs as `binary` (Parquet's UUID type) or as text (required by Spark)")
	c.Flags().StringVar(&o.s3.Encryption, "encryption", "", "request this `kind` of server-side encryption: AES256 or aws:kms")
	c.Flags().StringVar(&o.s3.KMSKey, "kms-key", "", "the `key` for --encryption aws:kms")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(c.Flags().Changed("since")); err != nil {
			return err
		}
		if uuid != "binary" && uuid != "text" {
			return usageError("--uuid %q: want binary or text", uuid)
		}
		micros, err := parseAt(at)
		if err != nil {
			return err
		}
		client, err := t.client(c.Context())
		if err != nil {
			return err
		}
		if o.at, err = timestampOf(c.Context(), client, at, micros); err != nil {
			return err
		}
		o.textUUID = uuid == "text"
		return p.export(c.Context(), client, args[0], o)
	}
	return c
}

// check validates the flags and normalizes the destinations.
func (o *exportOptions) check(since bool) (err error) {
	if o.to == "" {
		return usageError("the export directory is missing: pass --to DIR")
	}
	if since && o.since == "" {
		return usageError("--since is empty: pass the manifest of an earlier export, or omit it for a full export")
	}
	if o.to, err = configs.ParseDestination(o.to); err != nil {
		return usageError("--to: %v", err)
	}
	if o.since, err = configs.ParseDestination(o.since); err != nil {
		return usageError("--since: %v", err)
	}
	if err := o.s3.CheckEncryption(); err != nil {
		return usageError("--encryption: %v", err)
	}
	if o.s3.Encryption != "" && !place.IsS3(o.to) {
		return usageError("--encryption applies only to buckets: pass --to s3://BUCKET/PREFIX")
	}
	if o.manifest != "" && (!configs.IsDirectory(o.to) || !configs.IsDirectory(o.manifest)) {
		return usageError("--manifest applies only to local directories: elsewhere, the manifest is PREFIX/TABLE/_manifest.json")
	}
	return nil
}

func (p *program) export(ctx context.Context, client *api.Client, table string, o exportOptions) (err error) {
	began, places := time.Now(), place.Options{FS: vfs.OS(), Env: p.env, S3: o.s3}
	run := export.Options{FS: places.FS, Dir: filepath.ToSlash(o.to), TextUUID: o.textUUID}
	if o.since != "" {
		run.Since, err = export.OpenChain(ctx, filepath.ToSlash(o.since), places)
		defer run.Since.Close()
		if err != nil {
			return err
		}
	}
	s, err := snapshotFor(ctx, client, table, o.at, &run)
	if err != nil {
		return err
	}
	where := path.Join(run.Dir, table)
	if !configs.IsDirectory(o.to) {
		if run.Remote, err = place.Open(o.to, places); err != nil {
			return err
		}
		defer run.Remote.Close()
		temp, err := os.MkdirTemp("", "nyala-export-")
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
		defer os.RemoveAll(temp)
		run.Dir, where = path.Clean(filepath.ToSlash(temp)), run.Remote.URI(table)
	} else if o.manifest != "" {
		if run.Dir, err = realDirectory(o.to); err != nil {
			return err
		}
		beside, err := realDirectory(filepath.Dir(o.manifest))
		if err != nil {
			return err
		}
		run.Manifest = path.Join(beside, filepath.Base(o.manifest))
	}
	changed := query.Request{At: s.Timestamp, Since: run.Since.Since(s)}
	remote := &remoteTable{name: table, client: client}
	if run.Rows, _, err = remote.countRows(ctx, changed); err != nil {
		return err
	}
	line := &progressLine{p: p}
	run.Progress = func(rows int64) { line.count("exporting "+table, rows, run.Rows, api.UnitRows) }
	m, err := export.Run(ctx, s, run)
	line.end()
	if err != nil {
		return err
	}
	return p.printExport(m, where, time.Since(began))
}

// snapshotFor requests a snapshot of a table and sets the functions in run that read it.
func snapshotFor(ctx context.Context, client *api.Client, table string, at int64, run *export.Options) (*export.Snapshot, error) {
	var s export.Snapshot
	if err := client.Get(ctx, "/api/v1/tables/"+table+"/snapshot", query.Request{At: at}.Values(), &s); err != nil {
		return nil, err
	}
	if s.Schema == nil {
		return nil, fmt.Errorf("the response from %s has no schema: the node may be older than this binary", client.Server)
	}
	remote := &remoteTable{name: table, client: client}
	reader := func(columns []schema.Column, since int64) func(context.Context, uint64) (query.Stream, error) {
		return func(ctx context.Context, tablet uint64) (query.Stream, error) {
			return remote.openRows(ctx, s.Request(tablet, columns, since), columns)
		}
	}
	run.Open, run.OpenKeys = reader(s.Schema.Columns, run.Since.Since(&s)), reader(export.KeySchema(s.Schema).Columns, 0)
	return &s, nil
}

// realDirectory creates a directory and returns its absolute path with symbolic links resolved. A
// relative path between two directories is valid only if both are resolved.
func realDirectory(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", fmt.Errorf("export: %w", err)
	}
	return filepath.ToSlash(dir), nil
}

func (p *program) printExport(m *api.ExportManifest, where string, took time.Duration) error {
	bytes := int64(0)
	for _, f := range m.Files {
		bytes += f.Bytes
	}
	fmt.Fprintf(p.stdout, "Exported %s of cluster %s as of %s\n", m.Table, m.Cluster, instant(m.Timestamp))
	fmt.Fprintf(p.stdout, "  to     %s\n", where)
	fmt.Fprintf(p.stdout, "  rows   %s\n", count(m.Rows))
	if m.Since != nil {
		fmt.Fprintf(p.stdout, "  since  %s; %s deleted, in %s.deleted\n",
			instant(m.Since.Timestamp), plural(int(m.Since.DeletedRows), "key"), where)
	}
	fmt.Fprintf(p.stdout, "  files  %s, %s, in %s\n", count(int64(len(m.Files))), size(bytes), took.Round(time.Millisecond))
	if len(m.Sources) == 0 {
		return nil
	}
	fmt.Fprintln(p.stdout, "\nThe export contains every record before COMPLETE BELOW, and no record at or after NOTHING FROM")
	g := newGrid("CONNECTOR", "TOPIC", ">PARTITION", ">COMPLETE BELOW", ">NOTHING FROM")
	for _, s := range m.Sources {
		g.add(s.Connector, cmp.Or(s.Topic, s.TopicID), s.Partition, s.CompleteBelow, s.NothingFrom)
	}
	return g.write(p.stdout)
}
