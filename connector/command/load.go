package command

// The nyala load command.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/load"
	"nyala/ingest/decode"
)

func (p *program) loadCommand() *cobra.Command {
	var o load.Options
	var yes bool
	c := &cobra.Command{
		Use:   "load TABLE FILE...",
		Short: "Load Parquet, CSV, NDJSON or Arrow files into a table",
		Long: `Writes the rows of files to a table. The format is detected from a file's content. Text files may be
compressed with gzip, zstd or bzip2. FILE may also be the directory of an export, or - for standard
input. A directory such as region=eu in a file's path fills the column region if the file lacks it.

FILE may also be the directory of a table or a tablet in cold storage, on this machine or in S3. That
gets its rows back after all replicas are lost. Such directories are loaded before the other files.

Each file is validated before any of its rows is written. After an interruption, run the same
command again to resume. A file that was already loaded is skipped.

Text must be UTF-8, or UTF-16 with a byte order mark, unless you pass --encoding. A line of JSON has
at most 16 MiB. A date column also accepts a timestamp at midnight, which is how pandas writes dates.
In a path, __HIVE_DEFAULT_PARTITION__ means null, and directories that name no column are ignored.

CSV is separated by commas, semicolons, tabs or |. The header "Event Time" matches the column
event_time. Spaces around text are kept, unless the header has a space at each separator. 1,5 is a
number, but 1,500 needs --decimal-comma. With semicolons, 1.500 may need that or --decimal-point.

In Parquet and Arrow, lists, maps and structs fill nested or json columns. In json, NaN and the
infinities become strings. A named pandas index fills the column with its name. Page checksums are
verified. LZO, Hadoop's LZ4, and the types INTERVAL and VARIANT are rejected.`,
		Example: "  nyala load events 2025/*.parquet\n  nyala load events fixes.csv --op update",
		Args: func(c *cobra.Command, args []string) error {
			return arguments("TABLE", "FILE")(c, args[:min(len(args), 2)])
		},
	}
	t := p.target(c)
	o.Connect = t.client
	f := c.Flags()
	f.StringVar(&o.Op, "op", "upsert", "operation for each row: upsert, insert (new keys only), update (the file's columns only), "+
		"merge (update or insert) or delete")
	f.StringArrayVar(&o.File.Set, "set", nil, "fill a column that the files lack, as `COLUMN=VALUE`; may be repeated")
	f.BoolVar(&o.Dry, "dry-run", false, "validate the files without writing")
	f.BoolVar(&yes, "yes", false, "skip the confirmations: for a version from --set, and for overwriting counters or absent columns")
	f.BoolVar(&o.Again, "again", false, "also load files that were already loaded")
	f.BoolVar(&o.File.IgnoreUnknown, "ignore-unknown", false, "ignore columns that the table does not have")
	f.StringVar(&o.File.TimeZone, "time-zone", "", "time `zone` for times without one, such as UTC or Europe/Berlin")
	f.StringVar(&o.TimestampUnit, "timestamp-unit", "ms", "`unit` of numeric timestamps: s, ms, us or ns")
	f.StringVar(&o.File.Encoding, "encoding", "", "`name` of the text encoding if it is not UTF-8, such as windows-1252")
	f.StringVar(&o.File.Null, "null", "", "`word` that represents null in CSV, in addition to an empty field")
	f.BoolVar(&o.File.DecimalComma, "decimal-comma", false, "numbers in CSV have a decimal comma, as in 1.234,5")
	decimalPoint := f.Bool("decimal-point", false, "read the dot in 1.234 as a decimal point, even in CSV with semicolons")
	c.MarkFlagsMutuallyExclusive("decimal-comma", "decimal-point")
	c.RunE = func(c *cobra.Command, args []string) error {
		o.Op = strings.ToLower(o.Op)
		if !slices.Contains([]string{"upsert", "insert", "update", "merge", "delete"}, o.Op) {
			return usageError("got --op %q, want upsert, insert, update, merge or delete", o.Op)
		}
		if _, err := decode.ParseUnit(o.TimestampUnit); err != nil {
			return usageError("got --timestamp-unit %q, want s, ms, us or ns", o.TimestampUnit)
		}
		files, err := filesToLoad(slices.DeleteFunc(slices.Clone(args[1:]), p.isColdDirectory))
		if err != nil {
			return usageError("%v", err)
		}
		o.Table, o.File.RejectThousands = args[0], !*decimalPoint
		l, err := load.New(c.Context(), o)
		if err != nil {
			return err
		}
		if others := l.Detail.OtherTables; len(others) > 0 {
			fmt.Fprintf(p.stderr, "Warning: a load does not change the other tables that read the same topic: %s.\n",
				strings.Join(others, ", "))
		}
		clearing := &clearedColumns{confirmed: yes || c.Flags().Changed("op")}
		err = p.confirmOldRows(c.Context(), l, yes)
		if err == nil {
			err = p.confirmOverwrite(c.Context(), l, clearing.confirmed)
		}
		for _, name := range args[1:] {
			if err == nil && p.isColdDirectory(name) {
				err = p.loadCold(c.Context(), name, t.config, func(name string, file *io.SectionReader) error {
					return p.loadOpened(c.Context(), l, name, file, yes, clearing)
				})
			}
		}
		for i := 0; i < len(files) && err == nil; i++ {
			err = p.loadFile(c.Context(), l, files[i], yes, clearing)
		}
		return err
	}
	return c
}

// confirmOldRows warns if a load can bring deleted rows back. It asks only for a version from --set,
// so that scripts that load files with their own versions keep working. For the same reason, a script
// needs --yes only if the table is older than its history.
func (p *program) confirmOldRows(ctx context.Context, l *load.Loader, yes bool) error {
	// An update adds no row, but it can bring the deleted cells of a recreated row back.
	if l.Op == "delete" || l.Op == "update" && l.Detail.CellVersions == "" {
		return nil
	}
	for _, warning := range l.Detail.InputWarnings {
		fmt.Fprintf(p.stderr, "Warning: if the files are older than a delete, %s. "+
			"Ignore this if you load deleted keys on purpose.\n", warning)
	}
	if l.Detail.DeletesExpired && !yes {
		fmt.Fprintf(p.stderr, "Table %s remembers a deleted row only for its history of %s, and is older than that. If a row was deleted "+
			"after the files were written and before that history, it comes back.\n", l.Table, l.Detail.History)
	}
	asks := l.Detail.DeletesExpired || l.Detail.DeletesForgotten != 0 && p.isInteractive()
	if !asks || yes || l.Dry || !l.File.Sets(l.Detail.VersionColumn) {
		return nil
	}
	return p.confirm(ctx, "Are the files newer than the forgotten deletes?")
}

// confirmOverwrite warns if a load overwrites columns with a merge rule. It asks only on a terminal, so
// that scripts keep working.
func (p *program) confirmOverwrite(ctx context.Context, l *load.Loader, confirmed bool) error {
	var columns []string
	for _, c := range l.Detail.Schema.Columns {
		if c.Merge != "" {
			columns = append(columns, fmt.Sprintf("%s (merge: %s)", c.Name, c.Merge))
		}
	}
	if l.Op != "upsert" || columns == nil {
		return nil
	}
	fmt.Fprintf(p.stderr, "Warning: an upsert replaces stored rows, and so overwrites %s, even if the files have no such column. "+
		"That is right if the files have complete totals. If they have amounts to add to the stored totals, use --op merge. "+
		"To change only the files' columns, use --op update.\n", strings.Join(columns, ", "))
	if confirmed || l.Dry || !p.isInteractive() {
		return nil
	}
	return p.confirm(ctx, "Overwrite them?")
}

// clearedColumns is what the user knows of the columns that a load's files lack.
type clearedColumns struct {
	confirmed bool     // by a flag
	warned    []string // for earlier files
}

// confirmClearing warns if an upsert resets columns that its file lacks, once for each column. It asks only on a
// terminal, so that scripts keep working.
func (p *program) confirmClearing(ctx context.Context, l *load.Loader, name string, file *io.SectionReader, known *clearedColumns) error {
	columns := slices.DeleteFunc(l.ClearedColumns(file), func(column string) bool { return slices.Contains(known.warned, column) })
	if len(columns) == 0 {
		return nil
	}
	known.warned = append(known.warned, columns...)
	lacked, them := "column "+columns[0], "it"
	if len(columns) > 1 {
		lacked, them = "the columns "+strings.Join(columns, ", "), "them"
	}
	fmt.Fprintf(p.stderr, "Warning: %s lacks %s, so its upsert resets %s in stored rows, to null or the default. "+
		"To change only the file's columns, pass --op update, or --op merge if it also has new rows.\n", name, lacked, them)
	if known.confirmed || l.Dry || !p.isInteractive() {
		return nil
	}
	return p.confirm(ctx, "Replace the entire rows?")
}

// filesToLoad checks that the files exist, and expands an export's directory to its files.
func filesToLoad(names []string) (files []string, err error) {
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil && name != "-" {
			return nil, fmt.Errorf("cannot read the file %s: %w", name, errors.Unwrap(err))
		}
		if name == "-" || !info.IsDir() {
			files = append(files, name)
			continue
		}
		var m api.ExportManifest
		text, err := os.ReadFile(filepath.Join(name, "_manifest.json"))
		if err != nil || json.Unmarshal(text, &m) != nil {
			return nil, fmt.Errorf(
				"%s is a directory without an export manifest: pass the table directory of an export, or files such as %s",
				name, parquetPattern(name))
		}
		if m.Format != api.ExportFormat {
			return nil, fmt.Errorf("%s is not a full export: for an incremental export, load the files of deleted keys with --op delete, "+
				"and then the other files", name)
		}
		for _, f := range m.Files {
			if !filepath.IsLocal(f.Path) {
				return nil, fmt.Errorf("the manifest in %s refers to %q, which is outside the directory", name, f.Path)
			}
			files = append(files, filepath.Join(name, f.Path))
		}
	}
	return files, nil
}

// parquetPattern returns a shell pattern for the Parquet files in a folder or in its partitions.
func parquetPattern(folder string) string {
	for {
		if partitions, _ := filepath.Glob(filepath.Join(folder, "*=*")); len(partitions) == 0 {
			return filepath.Join(folder, "*.parquet")
		}
		folder = filepath.Join(folder, "*")
	}
}

// asFlags rewrites the parameter names in a node's error message as this command's flags.
var asFlags = strings.NewReplacer("ignore_unknown", "--ignore-unknown", "timestamp_unit", "--timestamp-unit", "time_zone", "--time-zone",
	"use op=merge", "use --op merge")

func (p *program) loadFile(ctx context.Context, l *load.Loader, name string, yes bool, clearing *clearedColumns) error {
	file, size, err := p.openToLoad(name)
	if err != nil {
		return err
	}
	defer file.Close()
	l.File.Path = ""
	if name == "-" {
		name = "standard input"
	} else if l.File.Path, err = filepath.Abs(name); err != nil {
		return err
	}
	return p.loadOpened(ctx, l, name, io.NewSectionReader(file, 0, size), yes, clearing)
}

func (p *program) loadOpened(ctx context.Context, l *load.Loader, name string, file *io.SectionReader, yes bool,
	clearing *clearedColumns) error {
	if err := p.confirmClearing(ctx, l, name, io.NewSectionReader(file, 0, file.Size()), clearing); err != nil {
		return err
	}
	line := &progressLine{p: p}
	l.Progress = func(rows, of int64) {
		if of == 0 {
			line.count("checking", rows, 0, api.UnitRows)
		} else {
			line.count("writing", rows, of, api.UnitRows)
		}
	}
	l.Warn = func(ctx context.Context, warning string) error {
		line.end()
		fmt.Fprintf(p.stderr, "Warning: %s: %s.\n", name, asFlags.Replace(warning))
		if yes || l.Dry || !p.isInteractive() { // scripts keep working
			return nil
		}
		return p.confirm(ctx, "Continue?")
	}
	r, err := l.Load(ctx, file)
	line.end()
	text := plural(r.Rows, "row")
	row, _ := errors.AsType[*load.RowError](err)
	switch {
	case err != nil && r.Begun:
		fmt.Fprintf(p.stderr, "%s may be partially loaded. Run the same command again to resume.\n", name)
		return fmt.Errorf("%s: %w", name, err)
	case err != nil && ctx.Err() != nil:
		return err
	case l.Versioned && row != nil && row.MissingColumn != "" && row.MissingColumn == l.Detail.VersionColumn:
		return fmt.Errorf("%s was not loaded: %v. To correct stored rows, pass --op update. To add old rows that lose against "+
			"all stored ones, pass --set %s=0", name, err, l.Detail.VersionColumn)
	case err != nil:
		return fmt.Errorf("%s was not loaded: %s", name, asFlags.Replace(err.Error()))
	case r.Rows == 0:
		text = "no rows"
	case r.Before == r.Rows:
		text = fmt.Sprintf("already loaded (%s, %s), so nothing was written", text, instant(r.Timestamp))
		if !l.Adds() {
			text += "; pass --again to reload it"
		}
	case l.Dry:
		text += " checked, nothing written"
	case r.Before > 0:
		text += fmt.Sprintf(" loaded (%s), %s of them by an earlier run", l.Op, count(r.Before))
	default:
		text += fmt.Sprintf(" loaded (%s)", l.Op)
	}
	_, err = fmt.Fprintf(p.stdout, "%s: %s\n", name, text+loadNotes(l, r))
	return err
}

// loadNotes returns the clauses that follow the result of a file.
func loadNotes(l *load.Loader, r load.Result) (text string) {
	if r.FromPath != "" {
		text += "; " + r.FromPath + " from the path"
	}
	if r.Ignored > 0 {
		text += fmt.Sprintf("; %s had no effect: %s", count(r.Ignored), whyIgnored(l))
	}
	if r.Overflowed > 0 {
		text += fmt.Sprintf("; an earlier run left out at least %s that would overflow a sum", plural(r.Overflowed, "row"))
	}
	return text
}

// openToLoad opens a file. A load reads the file three times, so a pipe is copied to a temporary
// file.
func (p *program) openToLoad(name string) (*os.File, int64, error) {
	in := p.stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, 0, err
		}
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return f, info.Size(), nil
		}
		defer f.Close()
		in = f
	}
	f, err := os.CreateTemp("", "nyala-load-")
	if err != nil {
		return nil, 0, err
	}
	size := int64(0)
	if err = os.Remove(f.Name()); err == nil { // the data is freed on close, even if the process is killed
		size, err = io.Copy(f, in)
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, size, nil
}

func whyIgnored(l *load.Loader) string {
	why := "the key does not exist"
	switch l.Op {
	case "upsert", "merge":
		return "the key has a higher version"
	case "insert":
		why = "the key already exists"
	}
	if l.Versioned {
		why += " or has a higher version"
	}
	return why
}

func (p *program) deleteSourceCommand() *cobra.Command {
	var yes, dryRun bool
	c := &cobra.Command{
		Use:   "delete-source TABLE SOURCE",
		Short: "Delete a named writer that is no longer used, but not its rows",
		Long: `A table remembers the sequence numbers of each named writer, whose name the API calls source, and it
has a limit of such writers. This command deletes the numbers of one writer. Its rows stay.`,
		Example: "  nyala table delete-source events fixes",
		Args:    arguments("TABLE", "SOURCE"),
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip confirmation")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only say what the deletion does")
	c.RunE = p.target(c).withClient(func(ctx context.Context, client *api.Client, args []string) error {
		var source api.WriteSource
		path := "/api/v1/tables/" + args[0] + "/sources/" + args[1]
		if err := client.Get(ctx, path, nil, &source); err != nil {
			return err
		} else if len(source.Writes) == 0 {
			return fmt.Errorf("table %s has no source %q", args[0], args[1])
		}
		fmt.Fprintf(p.stderr, "This deletes source %s. A request of it that is sent again will be written again.\n", args[1])
		if dryRun {
			return nil
		}
		if !yes {
			if err := p.confirm(ctx, "Delete it?"); err != nil {
				return err
			}
		}
		_, err := call(ctx, client, http.MethodDelete, path, nil, &source)
		return err
	})
	return c
}
