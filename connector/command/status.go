package command

// The nyala status command.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"nyala/connector/api"
	"nyala/connector/internal/status"
	"nyala/internal/codes"
	"nyala/internal/inert"
)

// linesMax limits the lines in each section of the status page. --json has no limit.
const linesMax = 20

// effectsShown limits the effects under each reason.
const effectsShown = 3

func (p *program) statusCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the health of nodes, tables, tablets and connectors",
		Long: `Shows the health of the cluster: its nodes, the connectors' lag, its tables, and one sentence for
each problem. The exit status is 0 if the cluster is healthy, 3 if it is not, and 1 if no node
responds.`,
		Args: arguments(),
	}
	t := p.target(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the full status as JSON")
	c.RunE = t.withClient(func(ctx context.Context, client *api.Client, _ []string) error {
		var s api.Status
		tablets := api.TabletsIncomplete
		if asJSON {
			tablets = api.TabletsAll
		}
		raw, err := getStatus(ctx, client, tablets, &s)
		if err != nil {
			return err
		}
		if asJSON {
			err = p.printJSON(raw)
		} else {
			err = p.showStatus(&s)
		}
		if err == nil && !s.Healthy {
			err = &exitError{code: exitNotHealthy}
		}
		return err
	})
	return c
}

// showStatus prints the status page, in color on a terminal. If the text contains control
// characters, the page is escaped and printed without color, because they could not be
// distinguished from the color codes.
func (p *program) showStatus(s *api.Status) error {
	var plain bytes.Buffer
	if err := writeStatus(&plain, s, false, 0); err != nil {
		return err
	}
	if isTerminal(p.stdout) && bytes.Equal(inert.AppendEscaped(nil, plain.Bytes()), plain.Bytes()) {
		return writeStatus(unescaped(p.stdout), s, true, widthOf(p.stdout))
	}
	_, err := plain.WriteTo(p.stdout)
	return err
}

// page renders the human-readable status page.
type page struct {
	out    strings.Builder
	colour bool
	width  int // column at which lines wrap; 0 disables wrapping, so that programs can search the output
}

func writeStatus(w io.Writer, s *api.Status, colour bool, width int) error {
	p := &page{colour: colour, width: width}
	p.verdict(s)
	p.sentences("note: ", s.Warnings, s.Problems[min(len(s.Reasons), len(s.Problems)):])
	p.nodes(s.Nodes)
	p.tolerance(s.CanLose)
	p.connectors(s.Connectors)
	p.tables(s.Tables)
	p.exports(s.Exports)
	p.backups(s.Backups)
	p.coldStorage(s.ColdStorage)
	p.section("Jobs", jobGrid(s.Jobs))
	p.tablets(s.Tablets)
	_, err := io.WriteString(w, p.out.String())
	return err
}

func (p *page) paint(good bool, words string) string {
	switch {
	case !p.colour:
		return words
	case good:
		return text.FgGreen.EscapeSeq() + words + text.Reset.EscapeSeq()
	}
	return text.FgRed.EscapeSeq() + words + text.Reset.EscapeSeq()
}

func (p *page) verdict(s *api.Status) {
	state := p.paint(true, "healthy")
	if !s.Healthy {
		state = p.paint(false, "not healthy") + ". Severity " + p.paint(false, s.Severity)
	}
	fmt.Fprintf(&p.out, "Cluster %s is %s. Durability %s, nyala %s.\n", s.Cluster, state, s.Durability, s.Version)
	p.sentences("", s.Reasons, s.Problems)
}

// sentences prints the first linesMax sentences of a list, each with the first effects of its problem.
func (p *page) sentences(before string, list []string, problems []api.Problem) {
	for i, what := range list {
		if i == linesMax {
			fmt.Fprintf(&p.out, "  and %d more: nyala status --json\n", len(list)-i)
			break
		}
		p.sentence("  - " + before + what)
		if i >= len(problems) {
			continue
		}
		effects := problems[i].Effects
		for _, effect := range effects[:min(len(effects), effectsShown)] {
			p.sentence("      also: " + effect)
		}
		if len(effects) > effectsShown {
			p.out.WriteString("      and more: nyala status --json\n")
		}
	}
}

// sentence wraps a long line at word boundaries, and indents the continuation lines.
func (p *page) sentence(line string) {
	const indent = 4
	if p.width > 2*indent && len(line) > p.width {
		line = "  " + strings.ReplaceAll(text.WrapSoft(line[2:], p.width-indent), "\n", "\n"+strings.Repeat(" ", indent))
	}
	for part := range strings.Lines(line + "\n") {
		p.out.WriteString(strings.TrimRight(part, " \n") + "\n")
	}
}

func (p *page) section(title string, g grid) {
	if g.Length() == 0 {
		return
	}
	p.out.WriteString("\n" + title + "\n")
	g.write(&p.out)
}

func (p *page) nodes(nodes []api.Node) {
	g := newGrid("NODE", "STATE", "RACK", "HTTP", ">LEADERS", ">REPLICAS", ">MEMORY", "VERSION")
	for _, n := range nodes {
		state := serviceState(&n)
		leaders, replicas, memory := count(int64(n.Leaders)), count(int64(n.Replicas)), size(n.MemoryUsed)+"/"+size(n.MemoryLimit)
		if n.State == api.StateDown {
			leaders, replicas, memory = "-", "-", "-"
		}
		release, _, _ := strings.Cut(n.Version, "+") // the commit would not fit a terminal
		g.add(n.ID, p.paint(state == api.StateUp, state), dash(n.Rack), n.HTTP, leaders, replicas, memory, cmp.Or(release, "unknown"))
	}
	p.section("Nodes", g)
}

func (p *page) tolerance(t *api.Tolerance) {
	switch {
	case t == nil:
	case t.LimitedBy != "":
		p.sentence(fmt.Sprintf("  The cluster can lose %s: %s has no replica to spare.", t.Text, t.LimitedBy))
	default:
		p.sentence(fmt.Sprintf("  The cluster can lose %s.", t.Text))
	}
}

func (p *page) connectors(connectors []api.Connector) {
	g := newGrid("CONNECTOR", "TABLE", "STATE", ">LAG", ">BEHIND", ">PARTITIONS")
	var reasons []string
	for _, c := range connectors {
		good := api.HealthyState(c.State)
		lag, behind := plural(c.LagRecords, "record"), seconds(c.LagSeconds)
		if c.LagUnknown {
			lag, behind = "not known yet", "-"
		}
		g.add(c.Name, c.Table, p.paint(good && !c.LagUnknown, c.State), lag, behind, len(c.Partitions))
		if good && c.Reason != "" { // an unhealthy connector's reason is printed at the top
			reasons = append(reasons, c.Name+": "+c.Reason)
		}
		if c.Rowless > 0 {
			reasons = append(reasons, fmt.Sprintf("%s: skipped %s whose inner array is empty or absent; "+
				"to keep their fields, add a connector whose rows is the outer array", c.Name, plural(c.Rowless, "enclosing element")))
		}
		_, remarks := status.DescribeRescued(c.Rescued) // the warnings are printed at the top
		for _, remark := range remarks {
			reasons = append(reasons, c.Name+": "+remark)
		}
		if c.Late > 0 {
			reasons = append(reasons, fmt.Sprintf("%s: %s records were skipped because they are older than the retention of %s",
				c.Name, count(c.Late), c.Table))
		}
	}
	p.section("Connectors", g)
	for _, r := range reasons {
		p.sentence("  " + r)
	}
	p.stuck(connectors)
}

// stuck lists the partitions that are not running. It omits unassigned ones, which the reasons at
// the top already list.
func (p *page) stuck(connectors []api.Connector) {
	var list []string
	for _, c := range connectors {
		for _, k := range c.Partitions {
			paused := k.Code == codes.PausedMemory || k.Code == codes.PausedLog || k.Code == codes.PausedDisk
			if k.Reason == "" || k.State == api.ConnectorUnassigned || paused { // already shown on the connector's line
				continue
			}
			list = append(list, fmt.Sprintf("%s/%d on %s, at offset %d: %s: %s", k.Topic, k.Partition, dash(k.Node), k.Position,
				p.paint(false, k.State), k.Reason))
		}
	}
	if len(list) > 0 {
		p.out.WriteString("\nPartitions that need attention" + firstOf(len(list)) + "\n")
		for _, what := range list[:min(len(list), linesMax)] {
			p.sentence("  " + what)
		}
	}
}

func (p *page) tables(tables []api.Table) {
	p.section("Tables", tablesGrid(tables, func(n int) string { return count(int64(n)) }, true))

	// The system tables only repeat the causes of the others.
	held := slices.DeleteFunc(slices.Clone(tables), func(t api.Table) bool {
		return t.HeldBy == nil || strings.HasPrefix(t.Name, "nyala.")
	})
	for _, t := range held[:min(len(held), linesMax)] {
		p.sentence(fmt.Sprintf("  %s is not up to date: %s", t.Name, t.HeldBy))
	}
	if len(held) > linesMax {
		fmt.Fprintf(&p.out, "  and %d more: nyala status --json\n", len(held)-linesMax)
	}
}

func rowsOf(t api.Table) string {
	if t.SizeUnknown {
		return "at least " + plural(t.Rows, "row")
	}
	return plural(t.Rows, "row")
}

// tablets lists the tablets that lack a leader or a replica.
func (p *page) tablets(tablets []api.Tablet) {
	g := newGrid("TABLET", "TABLE", ">BUCKET", "RANGE", "LEADER", "NOT RUNNING")
	lines := 0
	for _, t := range tablets {
		var ill []string
		joining := 0
		for _, r := range t.Replicas {
			if r.Votes() {
				continue
			}
			if r.State == api.ReplicaJoining {
				joining++
			}
			state := r.State
			if state == api.ReplicaDamaged { // keep "rebuilding from n2" of "rebuilding from n2: file ..."
				what, _, _ := strings.Cut(r.Reason, ": ")
				state += ": " + what
			}
			ill = append(ill, r.Node+" "+p.paint(false, state))
		}

		// A replica that joins is not lacking while the one that it replaces still votes.
		moves := len(ill) == joining && slices.ContainsFunc(t.Replicas, func(r api.Replica) bool { return r.State == api.ReplicaLeaving })
		if (t.Leader != "" || t.Asleep) && (len(ill) == 0 || moves) {
			continue
		}
		lines++
		if lines <= linesMax {
			g.add(t.ID, t.Table, t.Bucket, dash(shortRange(t.Range)), dash(t.Leader), dash(strings.Join(ill, ", ")))
		}
	}
	p.section("Tablets that lack a replica or a leader"+firstOf(lines), g)
}

func firstOf(lines int) string {
	if lines <= linesMax {
		return ""
	}
	return fmt.Sprintf(" (the first %d of %d)", linesMax, lines)
}

func dash(s string) string { return cmp.Or(s, "-") }

func seconds(s float64) string { return strconv.FormatFloat(s, 'f', 1, 64) + " s" }

func (p *page) exports(exports []api.Export) {
	g := newGrid("TABLE", "TO", "NODE", "STATE", ">AGE", ">ROWS", ">FILES", ">SIZE", "COMPLETE THROUGH")
	for _, e := range exports {
		cells := []any{e.Table, e.To, e.Node, p.paint(e.Reason == "" && e.OverdueSeconds == 0, e.State)}
		if l := e.Last; l != nil {
			cells = append(cells, time.Duration(e.LagSeconds)*time.Second, count(l.Rows), count(l.Files), size(l.Bytes))
		} else {
			cells = append(cells, "-", "-", "-", "-")
		}
		g.add(append(cells, instantText(e.CompleteThrough))...)
	}
	p.section("Exports", g)

	for _, e := range exports {
		if e.Last != nil && e.Last.Folders != nil {
			p.folders(e.To, e.Last.Folders)
		}
	}
}

// folders adds a line about an export with format: parquet.
func (p *page) folders(to string, f *api.ExportFolders) {
	text := fmt.Sprintf("  %s has %s", to, plural(f.Published, "folder"))
	if f.Newest != "" {
		text += ", up to " + f.Newest
	}
	if f.LackingChanges > 0 {
		text += "; they lack at least " + plural(f.LackingChanges, "later change")
	}
	if f.AwaitingRewrite > 0 {
		text += fmt.Sprintf("; %s will be rewritten, or at once after POST /api/v1/exports", count(f.AwaitingRewrite))
	}
	if f.ChangesBeforeStart > 0 {
		text += "; the folders before its start may lack " + plural(f.ChangesBeforeStart, "later change")
	}
	if f.SkippedRows > 0 {
		text += "; it skips " + plural(f.SkippedRows, "row") + " of an older period, which retention had partly dropped"
	}
	p.sentence(text)
}
