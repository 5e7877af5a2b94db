package catalog

// Prints a catalog or a command, with its secrets redacted.

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"path"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"nyala/offsets"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Dump prints the catalog's file in a directory in human-readable form.
func Dump(fsys vfs.FS, dir string, w io.Writer) error {
	file := path.Join(dir, fileName)
	data, err := vfs.ReadFile(fsys, file)
	if err != nil {
		return fmt.Errorf("catalog: file %s: %w", file, err)
	}
	return DumpManifest(data, w)
}

// DumpManifest prints a file's content.
func DumpManifest(manifest []byte, w io.Writer) error {
	m, err := parseImage(manifest)
	if err != nil {
		return fmt.Errorf("catalog: manifest: %w", err)
	}
	p := newPrinter(w)
	p.line("catalog at index %d, term %d; members as of %d, %d bytes", m.durable.Index, m.durable.Term, m.durable.MembersIndex,
		len(m.durable.Members))
	p.snapshot(m.state)
	p.checkpoints(m.checkpoints)
	return p.flush()
}

// Dump prints the view in human-readable form.
func (s *Snapshot) Dump(w io.Writer) error {
	p := newPrinter(w)
	p.snapshot(s)
	return p.flush()
}

// DumpCommand prints one command of the log in human-readable form.
func DumpCommand(data []byte, w io.Writer) error {
	now, c, err := Parse(data)
	if err != nil {
		return err
	}
	p := newPrinter(w)
	p.line("%s at %s", c.Kind(), now.text())
	if f, ok := c.(Fenced); ok {
		c, f.Command = f.Command, nil
		p.line("  %s if %+v", c.Kind(), f)
	}
	switch c := c.(type) {
	case CreateCheckpoints:
		p.list(c.Checkpoints)
	case RaiseCheckpoints:
		p.list(c.Checkpoints)
	case RaiseMarks:
		p.list(c.Checkpoints)
		for i, m := range c.Marks {
			p.mark(c.Checkpoints[i].Source, m)
		}
	case Revise:
		p.revision(c.Revision)
	case BeginRestore:
		p.revision(c.Revise.Revision)
	case BeginRebuild:
		p.revision(c.Revision)
	default:
		p.line("  %s", commandWithoutSecrets(string(data[commandHeader:])))
	}
	return p.flush()
}

func (p *printer) list(checkpoints []Checkpoint) {
	for _, c := range checkpoints {
		p.line("  %s\t%d", c.Source, c.Next)
	}
}

// printer keeps the first error of its writer.
type printer struct {
	w   *tabwriter.Writer
	out *bufio.Writer // keeps the first error until flush
}

func newPrinter(w io.Writer) *printer {
	out := bufio.NewWriter(w)
	return &printer{tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), out}
}

func (p *printer) line(format string, args ...any) { fmt.Fprintf(p.w, format+"\n", args...) }

func (p *printer) flush() error { return cmp.Or(p.w.Flush(), p.out.Flush()) }

func (m Micros) text() string {
	return time.UnixMicro(int64(m)).UTC().Format("2006-01-02T15:04:05.000000Z")
}

func (p *printer) snapshot(s *Snapshot) {
	p.line("cluster %s, id %s, created %s", s.Cluster.Name, s.Cluster.ID, s.Cluster.Created.text())
	p.line("format %d, generation %d, next table %d, next tablet %d", s.Format, s.Generation, s.NextTable, s.NextTablet)
	if s.RetentionClock != 0 {
		p.line("retention clock %s", s.RetentionClock.text())
	}
	p.coldStores(s.ColdStores)
	for _, d := range s.Duties {
		p.line("%s of %s every %s since %s, last success %s", d.Kind, d.Subject, d.Every, d.Since.text(), d.Succeeded.text())
	}
	for _, k := range s.TokenSecrets {
		p.line("secret %.12s of token %.12s: ended %t, until %d", k.ID, k.Token, k.Ended, k.Until)
	}
	p.line("\nnode\tpeer\thttp\track\tstate\tsince\tpast")
	for _, n := range s.Nodes {
		p.line("%s\t%s\t%s\t%s\t%s\t%s\t%s", n.Member(), n.Peer, n.HTTP, cmp.Or(n.Rack, "-"), n.State, n.Since.text(),
			cmp.Or(strings.Join(n.Past, " "), "-"))
	}
	for _, t := range s.Tables {
		p.table(t)
	}
	p.line("\ntablet\ttable\tbucket\trange\treplicas\tleader\tbootstrap\tmembers\tsleep")
	for _, t := range s.Tablets {
		name, bounds := "(system)", "-"
		if table, ok := s.TableByID(t.Table); ok {
			name, bounds = table.Name, table.rangeOf(t.Low, t.High)
		}
		p.line("%d\t%s\t%d\t%s\t%s\t%s\t%v\t%d\t%s", t.ID, name, t.Bucket, bounds, replicasText(t.Replicas), t.Leader, len(t.Bootstrap) > 0,
			t.MembersIndex, t.sleepText())
	}
	p.line("\nconnector\ttable\tdesired\tsince")
	for _, c := range s.Connectors {
		desired := string(c.Desired)
		if c.Removed {
			desired += ", removed"
		}
		p.line("%s\t%s\t%s\t%s", c.Name, c.Table, desired, c.Since.text())
	}
	p.line("\nconnector\tdecision\tschema\tsince\tsettings")
	for _, c := range s.Connectors {
		p.runs(c)
		p.gaps(c)
		p.positions(c)
		for _, d := range c.Versions {
			p.line("%s\t%d\t%d\t%s\t%s", c.Name, d.Version, d.Schema, d.Since.text(), withoutSecrets(d.Settings))
			for _, at := range d.From {
				p.line("\tfrom %d of %s", at.Next, at.source(c.Name))
			}
		}
		if c.Coming != nil {
			p.line("%s\t%d is coming\t%d\t%s\t%s", c.Name, c.Coming.Version, c.Coming.Schema, c.Coming.Since.text(),
				withoutSecrets(c.Coming.Settings))
		}
	}
	p.mirrors(s)
	if r := s.Restore; r != nil {
		p.line("restore of backup %s, waiting for %v", r.Backup, r.Waiting)
	}
	if r := s.Rebuild; r != nil {
		p.line("rebuild of table %d as %d: %+v", r.Old, r.New, r.Pass)
		for _, share := range r.Shares {
			p.line("  share %+v", share)
		}
	}
	for _, r := range s.Definition.Revisions {
		p.revision(r)
	}
	if len(s.DroppedConnectors) > 0 {
		p.line("\ndropped connector\ttable\tlast decision\tclearing")
	}
	for _, d := range s.DroppedConnectors {
		p.line("%s\t%s\t%d\t%v", d.Connector, d.Table, d.Version, d.Clearing)
	}
	for _, j := range s.Jobs {
		p.line("job %s on %s since %s, cancelled %v", j.ID, j.Node, j.At.text(), j.Cancelled)
	}
	for _, e := range s.Exports {
		p.line("export of table %d to %s: at %s, archive %v, awaited %v", e.Table, e.Location, e.At.text(), e.Archive, e.Awaited)
	}
	for _, n := range s.AddedNodes {
		p.line("added node %s: peer %s, http %s, rack %q", n.Name, n.Peer, n.HTTP, n.Rack)
	}
	if len(s.RemovedNodes) > 0 {
		p.line("\nremoved node\tpast")
	}
	for _, n := range s.RemovedNodes {
		p.line("%s\t%s", n.Name, strings.Join(n.Past, " "))
	}
}

func (p *printer) table(t *Table) {
	p.line("\ntable %d %s: schema version %d, replicas %d, buckets %d over %v, key %v", t.ID, t.Name, t.Schema.Version, t.Replicas,
		t.rangeTablets(), names(t.Schema, t.Schema.Hash), names(t.Schema, t.Schema.Key))
	p.line("  created %s, history %s, range %s", t.Created.text(), t.History, rangeText(t.Schema))
	p.generations(t)
	if t.Expire.IsSet() {
		p.line("  rows expire %s, last as of %s", t.ExpiryText(), t.ExpiryPass.AsOf.text())
	}
	if h := t.ExpiryHold; h.Since != 0 {
		p.line("  dead letters hold the expiry since %s", h.Since.text())
	}
	for _, c := range t.Expired {
		p.line("  expired by column %d before %s", c.Column, c.Time.text())
	}
	if t.Cold.Moves() {
		p.line("  cold after %s in %s/%s, grace %s", t.Cold.After, t.Cold.To, t.ColdDirectory.Name, t.Cold.Grace)
	} else if t.Recalls() {
		p.line("  returning from %s/%s", t.ColdDirectory.To, t.ColdDirectory.Name)
	}
	if t.PageSize != "" {
		p.line("  page size %s", t.PageSize)
	}
	if t.Schema.Range != nil {
		floor := "none"
		if t.Floor != math.MinInt64 {
			floor = t.bound(t.Floor)
		}
		p.line("  ahead %d, retain %s, at most %d ranges, floor %s, rejected %d", t.Ahead, intervalText(t.Schema, t.Retain), t.RangesMax,
			floor, len(t.Refused))
	}
	for _, c := range t.Newest().Columns {
		since := ""
		switch {
		case c.Since > t.Schema.Version:
			since = fmt.Sprintf(", coming with schema version %d since %s", c.Since, t.Change.Since.text())
		case c.Since > 0:
			since = fmt.Sprintf(", since schema version %d", c.Since)
		}
		p.line("  column %d %s%s", c.ID, columnText(c), since)
	}
	for _, d := range t.Dropped {
		p.line("  dropped %s at %s tablets %v", t.rangeOf(d.Low, d.High), d.Dropped.text(), d.Tablets)
	}
	for _, part := range t.Partitions {
		p.line("  partition %s tablets %v", t.rangeOf(part.Low, part.High), part.Tablets)
	}
}

func (t *Tablet) sleepText() string {
	switch {
	case t.Asleep != nil && t.Missed != nil:
		return fmt.Sprintf("asleep without %v, closed at %d, %d rows, woken %d times", t.Missed.Members, t.Asleep.Closed, t.Asleep.Rows,
			t.Wakes)
	case t.Asleep != nil:
		return fmt.Sprintf("asleep, closed at %d, %d rows, woken %d times", t.Asleep.Closed, t.Asleep.Rows, t.Wakes)
	case t.Wakes > 0:
		return fmt.Sprintf("woken %d times, last at %s", t.Wakes, t.Woken.text())
	}
	return "-"
}

// rangeOf prints a partition's bounds as values of the range column.
func (t *Table) rangeOf(low, high int64) string {
	if t.Schema.Range == nil {
		return "-"
	}
	return "[" + t.bound(low) + "," + t.bound(high) + ")"
}

// bound prints a value of the range column.
func (t *Table) bound(v int64) string {
	return string(schema.AppendText(nil, t.Schema.Columns[t.Schema.Range.Column].Type, schema.Value{Int: v}))
}

func replicasText(list []Replica) string {
	parts := make([]string, len(list))
	for i, r := range list {
		parts[i] = r.String()
		switch {
		case r.Leaving:
			parts[i] += "(leaving)"
		case !r.Voter:
			parts[i] += "(joining)"
		}
	}
	return strings.Join(parts, " ")
}

func (p *printer) checkpoints(c *offsets.Checkpoints) {
	p.line("\nsource\tbegun\tcheckpoint")
	for s, next := range c.All() {
		begun := "-"
		if first, ok := c.Begun(s); ok {
			begun = strconv.FormatInt(first, 10)
		}
		p.line("%s\t%s\t%d", s, begun, next)
	}
	for s := range c.All() {
		p.mark(s, c.Mark(s))
	}
}
