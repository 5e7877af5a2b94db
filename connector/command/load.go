package command

// Nyala load.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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
	c := &cobra.Command{
		Use:   "load TABLE FILE...",
		Short: "Write files into a table: Parquet, CSV, NDJSON, Arrow",
		Long: `Writes the rows of files into a table. A file's content tells its format; text may be compressed with gzip, zstd or bzip2.
FILE may also be the folder of an export, or - for the standard input. A folder such as region=eu in a file's path fills
the column region, if the file lacks it.

Each file is checked before any of its rows is written. After an interruption, run the same command again: it goes on
where it stood. A file that was loaded before is left out.`,
		Example: "  nyala load events 2025/*.parquet\n  nyala load events fixes.csv --op update",
		Args: func(c *cobra.Command, args []string) error {
			return arguments("TABLE", "FILE")(c, args[:min(len(args), 2)])
		},
	}
	o.Connect = p.target(c).client
	f := c.Flags()
	f.StringVar(&o.Op, "op", "upsert", "what a row does: upsert, insert (if its key is new), update (the file's columns only) or delete")
	f.BoolVar(&o.Dry, "dry-run", false, "check the files, and write nothing")
	f.BoolVar(&o.Again, "again", false, "also load files that were loaded before")
	f.BoolVar(&o.File.IgnoreUnknown, "ignore-unknown", false, "leave out columns that the table does not have")
	f.StringVar(&o.File.TimeZone, "time-zone", "", "the `zone` of times that name none, such as UTC or Europe/Berlin")
	f.StringVar(&o.TimestampUnit, "timestamp-unit", "ms", "the `unit` of times that are numbers: s, ms, us or ns")
	f.StringVar(&o.File.Encoding, "encoding", "", "the `name` of the encoding of text that is not UTF-8, such as windows-1252")
	f.StringVar(&o.File.Null, "null", "", "the `word` that stands for null in CSV, besides an empty field")
	f.BoolVar(&o.File.DecimalComma, "decimal-comma", false, "numbers in CSV are written as 1.234,5")
	decimalPoint := f.Bool("decimal-point", false, "a number such as 1.234 has three decimals, also in CSV with semicolons")
	c.MarkFlagsMutuallyExclusive("decimal-comma", "decimal-point")
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.Op = strings.ToLower(o.Op); !slices.Contains([]string{"upsert", "insert", "update", "delete"}, o.Op) {
			return wrongUse("got --op %q, want upsert, insert, update or delete", o.Op)
		}
		if _, err := decode.ParseUnit(o.TimestampUnit); err != nil {
			return wrongUse("got --timestamp-unit %q, want s, ms, us or ns", o.TimestampUnit)
		}
		files, err := filesToLoad(args[1:])
		if err != nil {
			return wrongUse("%v", err)
		}
		o.Table, o.Progress, o.File.RejectThousands = args[0], p.showLoad, !*decimalPoint
		l, err := load.New(c.Context(), o)
		for i := 0; i < len(files) && err == nil; i++ {
			err = p.loadFile(c.Context(), l, files[i])
		}
		return err
	}
	return c
}

// filesToLoad checks that the files are there, and puts those of an export in place of its folder.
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
			return nil, fmt.Errorf("%s is a folder without the manifest of an export: "+
				"name the table's folder of an export, or files, such as %s", name, parquetPattern(name))
		}
		if m.Format != api.ExportFormat {
			return nil, fmt.Errorf("%s is no export of a whole table: of an export of changes, load the files of deleted keys with --op delete, and then the others", name)
		}
		for _, f := range m.Files {
			if !filepath.IsLocal(f.Path) {
				return nil, fmt.Errorf("the manifest in %s names %q, which is outside of the folder", name, f.Path)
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

// asFlags writes the parameters that a node's advice names as this command has them.
var asFlags = strings.NewReplacer("ignore_unknown", "--ignore-unknown", "timestamp_unit", "--timestamp-unit", "time_zone", "--time-zone")

func (p *program) loadFile(ctx context.Context, l *load.Loader, name string) error {
	file, size, err := p.openToLoad(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if l.File.Path = ""; name != "-" {
		if l.File.Path, err = filepath.Abs(name); err != nil {
			return err
		}
	}
	r, err := l.Load(ctx, io.NewSectionReader(file, 0, size))
	p.showProgress("")
	if name == "-" {
		name = "the standard input"
	}
	text := plural(int(r.Rows), "row")
	switch {
	case err != nil && r.Begun:
		fmt.Fprintf(p.stderr, "%s may be loaded in part. Run the same command again to go on.\n", name)
		return fmt.Errorf("%s: %w", name, err)
	case err != nil && ctx.Err() != nil:
		return err
	case err != nil:
		return fmt.Errorf("%s was not loaded: %s", name, asFlags.Replace(err.Error()))
	case r.Rows == 0:
		text = "no rows"
	case r.Before == r.Rows:
		text = fmt.Sprintf("loaded before (%s, %s), so nothing was written; --again loads it once more", text, instant(r.Timestamp))
	case l.Dry:
		text += " checked, nothing written"
	case r.Before > 0:
		text += fmt.Sprintf(" loaded (%s), %s of them by an earlier run", l.Op, count(r.Before))
	default:
		text += fmt.Sprintf(" loaded (%s)", l.Op)
	}
	if r.FromPath != "" {
		text += "; " + r.FromPath + " from the path"
	}
	if r.Ignored > 0 && l.Op == "insert" {
		text += fmt.Sprintf("; %s changed nothing: the table had the key", count(r.Ignored))
	} else if r.Ignored > 0 {
		text += fmt.Sprintf("; %s changed nothing: the table has no such key", count(r.Ignored))
	}
	_, err = fmt.Fprintf(p.stdout, "%s: %s\n", name, text)
	return err
}

// openToLoad opens a file. A load reads it three times, so a pipe is copied to a temporary one.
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
	if err = os.Remove(f.Name()); err == nil { // it goes when it is closed, also by a kill
		size, err = io.Copy(f, in)
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, size, nil
}

// showLoad shows on a terminal how far a file is.
func (p *program) showLoad(rows, of int64) {
	if of == 0 {
		p.showProgress("%s rows checked", count(rows))
	} else {
		p.showProgress("%s of %s rows written", count(rows), count(of))
	}
}
