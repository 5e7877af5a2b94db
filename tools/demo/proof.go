package demo

// The final verification that the produced, readable and exported rows are equal.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// unequal is the error for a difference between the records, the rows and the export.
type unequal struct{ text string }

func (e unequal) Error() string { return "demo: " + e.text }

// ExitCode returns the exit status for a difference.
func (unequal) ExitCode() int { return 3 }

// evidence is one line of the verification report.
type evidence struct {
	what string
	rows int64
	held *comparison // nil if the rows were only counted
}

// prove exports the table, and compares the table and the export with the produced records.
func (d *demo) prove(ctx context.Context) error {
	produced, err := d.tally.records()
	if err != nil {
		return err
	}
	lines := []evidence{{what: "produced", rows: produced}}
	for _, step := range []struct {
		doing string
		look  func(context.Context, *api.Client) (evidence, error)
	}{
		{"exporting", d.export},
		{"counting the rows", d.counted},
		{"reading every row", d.scanned},
		{"reading the exported files", d.exported},
	} {
		line, err := d.try(ctx, step.doing, step.look)
		if err != nil {
			return err
		}
		if line.what != "" {
			lines = append(lines, line)
		}
	}
	d.print(lines)
	if err := d.verdict(lines); err != nil {
		d.explain(ctx, lines)
		return err
	}
	return nil
}

// attempts is the number of tries for each verification step, since the queried node may be killed
// during it.
const attempts = 3

func (d *demo) try(ctx context.Context, doing string, look func(context.Context, *api.Client) (evidence, error)) (line evidence,
	err error) {
	for i := range attempts {
		if i > 0 {
			d.screen.printf("%s: %v; retrying when the cluster is healthy", doing, err)
			if err := d.watch.awaitHealthy(ctx); err != nil {
				return evidence{}, err
			}
		}
		d.screen.show(doing)
		client := &api.Client{Server: d.watch.server(), HTTP: &http.Client{Transport: &http.Transport{}}}
		line, err = look(ctx, client)
		client.HTTP.CloseIdleConnections()
		d.screen.clear()
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return line, err
}

// counted counts the rows, like `nyala scan events --count`.
func (d *demo) counted(ctx context.Context, client *api.Client) (evidence, error) {
	rows, err := countRows(ctx, client, table)
	return evidence{what: "counted", rows: rows}, err
}

func countRows(ctx context.Context, client *api.Client, table string) (rows int64, err error) {
	err = client.Get(ctx, "/api/v1/tables/"+table+"/rows", query.Request{Count: true}.Values(), &rows)
	return rows, err
}

// scanned streams every row over HTTP.
func (d *demo) scanned(ctx context.Context, client *api.Client) (evidence, error) {
	in, err := openRows(ctx, client, query.Request{Columns: schema.Names(columns)})
	if err != nil {
		return evidence{}, err
	}
	c := d.tally.compare()
	err = errors.Join(read.Each(in, c.add), in.Close())
	return evidence{what: "in the tablets", rows: c.rows, held: c}, err
}

// rows is a stream of rows from a node.
type rows struct {
	*query.StreamReader
	io.Closer
}

func openRows(ctx context.Context, client *api.Client, r query.Request) (query.Stream, error) {
	values := r.Values()
	values.Set("format", "batches")
	res, err := client.Do(ctx, http.MethodGet, "/api/v1/tables/"+table+"/rows", values, nil)
	if err != nil {
		return nil, err
	}
	return rows{query.NewStreamReader(res.Body), res.Body}, nil
}

// export writes the table into the demo's directory, as `nyala export` does. exported then reads
// it.
func (d *demo) export(ctx context.Context, client *api.Client) (evidence, error) {
	began := time.Now()
	dir := filepath.Join(d.cluster.dir, "exports")
	if err := os.RemoveAll(dir); err != nil { // left by an earlier attempt
		return evidence{}, fmt.Errorf("demo: %w", err)
	}
	var s export.Snapshot
	if err := client.Get(ctx, "/api/v1/tables/"+table+"/snapshot", nil, &s); err != nil {
		return evidence{}, err
	}
	m, err := export.Run(ctx, &s, export.Options{
		FS: vfs.OS(), Dir: filepath.ToSlash(dir),
		Progress: func(rows int64) {
			if d.screen.terminal {
				d.screen.show("exporting: " + count(rows) + " rows")
			}
		},
		Open: func(ctx context.Context, tablet uint64) (query.Stream, error) {
			return openRows(ctx, client, s.Request(tablet, s.Schema.Columns, 0))
		},
	})
	if err != nil {
		return evidence{}, err
	}
	bytes := int64(0)
	for _, f := range m.Files {
		bytes += f.Bytes
	}
	d.screen.clear()
	d.screen.printf("exported in %s: %d Parquet files, %s, %.1f bytes a row", seconds(time.Since(began)), len(m.Files), size(bytes),
		float64(bytes)/float64(max(m.Rows, 1)))
	return evidence{}, nil
}

// exported reads back the files listed in the export's manifest on disk.
func (d *demo) exported(ctx context.Context, _ *api.Client) (evidence, error) {
	root := filepath.ToSlash(filepath.Join(d.cluster.dir, "exports", table))
	dir, err := place.Open(root, place.Options{FS: vfs.OS()})
	if err != nil {
		return evidence{}, err
	}
	defer dir.Close()
	var m api.ExportManifest
	body, err := place.Read(ctx, dir, "_manifest.json")
	if err == nil {
		err = json.Unmarshal(body, &m)
	}
	if err != nil {
		return evidence{}, fmt.Errorf("demo: %s: %w", root, err)
	}
	c := d.tally.compare()
	for _, f := range m.Files {
		before := c.rows
		in := export.ReadFiles(ctx, dir, []string{f.Path}, columns)
		if err := errors.Join(read.Each(in, c.add), in.Close()); err != nil {
			return evidence{}, fmt.Errorf("demo: exported file %s: %w", f.Path, err)
		}
		if got := c.rows - before; got != f.Rows {
			return evidence{}, fmt.Errorf("demo: exported file %s: got %d rows, want %d as in the manifest", f.Path, got, f.Rows)
		}
	}
	return evidence{what: "in the export", rows: c.rows, held: c}, nil
}

// print shows the evidence: the result of looking up each record in the tablets' rows and in the
// exported files.
func (d *demo) print(lines []evidence) {
	t := pretty.NewWriter()
	style := pretty.StyleRounded
	style.Format = pretty.FormatOptions{}
	style.Options.SeparateRows = false
	t.SetStyle(style)
	t.AppendHeader(pretty.Row{"", "records", "missing", "twice", "altered", "unknown", "exact"})
	for _, l := range lines {
		row := pretty.Row{l.what, count(l.rows), "", "", "", "", ""}
		if c := l.held; c != nil {
			mark := "yes"
			if !c.exact() {
				mark = "NO"
			}
			row = pretty.Row{l.what, count(l.rows), count(c.missing()), count(c.twice), count(c.wrong), count(c.unknown), mark}
		}
		t.AppendRow(row)
	}
	right := func(n int) pretty.ColumnConfig {
		return pretty.ColumnConfig{Number: n, Align: text.AlignRight, AlignHeader: text.AlignRight}
	}
	t.SetColumnConfigs([]pretty.ColumnConfig{right(2), right(3), right(4), right(5), right(6)})
	d.screen.printf("\n%s", t.Render())
}

// explain lists missing records and counts dead letters after a failed verification.
func (d *demo) explain(ctx context.Context, lines []evidence) {
	for _, l := range lines {
		if l.held == nil {
			continue
		}
		var texts []string
		for _, m := range l.held.missed(5) {
			texts = append(texts, fmt.Sprintf("%d:%d", m.partition, m.offset))
		}
		if len(texts) > 0 {
			d.screen.printf("missing records, as partition:offset: %s", strings.Join(texts, " "))
			break
		}
	}
	client := &api.Client{Server: d.watch.server(), HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	if letters, err := countRows(ctx, client, schema.DeadLettersTable); err == nil && letters > 0 {
		d.screen.printf("%s records are in %s", count(letters), schema.DeadLettersTable)
	}
}

// verdict returns nil only if everything is equal.
func (d *demo) verdict(lines []evidence) error {
	equal := true
	for _, l := range lines {
		equal = equal && l.rows == lines[0].rows && (l.held == nil || l.held.exact())
	}
	d.mu.Lock()
	kills, slowest, exits := d.mu.kills, d.mu.slowest, d.mu.exits
	d.mu.Unlock()
	story := ""
	if d.options.chaos {
		story = ", despite " + english.Plural(kills, "kill", "")
		if slowest > 0 {
			story += fmt.Sprintf(" (healthy again within %s)", seconds(slowest))
		}
	}
	if exits > 0 {
		story += "; nodes exited unexpectedly " + english.Plural(exits, "time", "")
	}
	if !equal {
		d.screen.printf("%s", d.screen.in(red, "produced, readable and exported are NOT equal"+story))
		return unequal{"produced, readable and exported are not equal"}
	}
	d.screen.printf("%s%s",
		d.screen.in(green, "produced = readable = exported: each of "+count(lines[0].rows)+" records is present once, unchanged"), story)
	return nil
}
