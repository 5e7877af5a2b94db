//go:build external

package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

const (
	newNode, upgrade, connectorFile = "Add or replace a node", "A rolling upgrade", "connector.yaml"
	erasure, lostConnector          = "Purge the rows", "Add a connector again"
)

// incidents sets up the incident for each runbook, by its heading.
var incidents = map[string]func(*operator){
	"A lost disk":   func(o *operator) { o.lose("n2", "wal") },
	"A lost node":   func(o *operator) { o.lose("n3", "") },
	"A lost quorum": func(o *operator) { o.lose("n2", ""); o.lose("n3", "") },
	"A wrong clock": func(*operator) {},
	erasure:         (*operator).addPerson,
	lostConnector:   func(o *operator) { o.run("n1", "nyala connector remove events --yes") },
	newNode:         func(*operator) {},
	upgrade:         func(*operator) {},
}

// withoutCommands are the runbooks that only explain. If one gets commands, it needs an incident.
var withoutCommands = []string{"A broken link", "A tablet without a replica", "A mistaken recovery", "The SQL gateway"}

// sections returns the sections of a page in docs/operate that start with prefix.
func sections(t *testing.T, name, prefix string) []string {
	page, err := os.ReadFile("../../../docs/operate/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(string(page), "\n## ")[1:], func(text string) bool { return !strings.HasPrefix(text, prefix) })
}

// onThisCluster rewrites a section that continues the tutorial as a runbook for the test's table.
// The test has its own records, so it does not run nyala demo produce.
var onThisCluster = strings.NewReplacer("\nnyala demo ", "\n# nyala demo ", "\nnyala ", "\nn1$ nyala ", "orders", "events",
	"email =", "user_id =", "cat >"+connectorFile+" <<'EOF'", "n1$ editor "+connectorFile)

// TestRunbooks runs the commands of each runbook against a cluster of the real binary, during
// ingestion. Afterwards the cluster must be healthy and fully replicated, and have each record
// once.
func TestRunbooks(t *testing.T) {
	t.Parallel()
	runbooks := slices.Concat(sections(t, "runbooks.md", ""), sections(t, "cluster.md", newNode), sections(t, "upgrade.md", upgrade))
	for _, text := range slices.Concat(sections(t, "purge.md", erasure), sections(t, "apply.md", lostConnector)) {
		runbooks = append(runbooks, onThisCluster.Replace(text))
	}
	runbooks = slices.DeleteFunc(runbooks, func(text string) bool {
		heading, _, _ := strings.Cut(text, "\n")
		return slices.Contains(withoutCommands, heading) && !typed.MatchString(text)
	})
	if len(runbooks) != len(incidents) {
		t.Fatalf("the pages have %d runbooks, and the test knows %d", len(runbooks), len(incidents))
	}
	today := rig.Binary(t)
	for _, text := range runbooks {
		heading, _, _ := strings.Cut(text, "\n")
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			lines := typed.FindAllStringSubmatch(text, -1)
			if incidents[heading] == nil || len(lines) == 0 {
				t.Fatal("want a runbook that has commands, and is in the table incidents")
			}
			o := newOperator(t, today, heading == upgrade)
			incidents[heading](o)
			for _, line := range lines {
				o.logf("%s", line[0])
				o.do(line[1], line[2], line[3])
			}
			o.checkDone()
		})
	}
}

var (
	typed    = regexp.MustCompile(`(?m)^(\w*)\$ (.*?)(?: +# (.*))?$`) // machine, command, comment
	repeated = regexp.MustCompile(`^until nyala (.*); do sleep \d+; done$`)
)

// operator follows a runbook. nyala commands run verbatim. The test emulates systemd, apt, mv and
// the editor, on its own processes and files.
type operator struct {
	*trial
	today     string
	installed map[*node]string // the binary on each machine
	started   map[*node]string // the binary of each process
	printed   string           // by the last nyala command
}

func newOperator(t *testing.T, today string, old bool) *operator {
	first := today
	if old {
		first = rig.LastRelease(t)
	}
	o := &operator{trial: newTrial(t, first, loopback, replicas), today: today, installed: map[*node]string{}, started: map[*node]string{}}
	for _, p := range o.cluster.Nodes {
		o.installed[p] = first
		o.start(p)
	}
	o.awaitHealthy()
	o.awaitRead()
	return o
}

func (o *operator) start(p *node) {
	o.started[p] = o.cluster.Binary
	rig.Check(o, p.Start())
}

func (o *operator) index(id string) int {
	i := slices.IndexFunc(o.cluster.Nodes, func(p *node) bool { return p.ID == id })
	if i < 0 {
		o.Fatalf("there is no machine %q", id)
	}
	return i
}

// lose kills a node, and deletes a part of its data directory; "" is all of it.
func (o *operator) lose(id, part string) {
	p := o.cluster.Nodes[o.index(id)]
	p.Kill()
	rig.Check(o, os.RemoveAll(filepath.Join(p.Data, part)))
}

func (o *operator) do(machine, command, comment string) {
	if command == "editor /etc/nyala/nyala.yaml" {
		o.edit(comment)
		return
	}
	p, unit := o.cluster.Nodes[o.index(machine)], " nyala@"+machine
	o.cluster.Binary = o.installed[p]
	switch command {
	case "systemctl start" + unit, "systemctl enable --now" + unit:
		o.start(p)
	case "systemctl stop" + unit:
		rig.Check(o, p.Stop())
	case "systemctl disable --now" + unit:
		o.awaitRemoved(p)
	case "systemctl restart" + unit:
		rig.Check(o, p.Stop())
		o.start(p)
	case "mv /var/lib/nyala/data /var/lib/nyala/data.old":
		rig.Check(o, os.Rename(p.Data, p.Data+".old"))
	case "apt install ./nyala_0.7.0_amd64.deb":
		o.installed[p] = o.today
	case "editor " + connectorFile:
		_, connectors, _ := strings.Cut(o.printed, "\nconnectors:")
		rig.Check(o, os.WriteFile(filepath.Join(o.cluster.Dir, connectorFile), []byte("connectors:"+connectors), 0o600))
	default:
		command = strings.ReplaceAll(command, "/etc/nyala/nyala.yaml", o.cluster.Config)
		o.run(machine, strings.ReplaceAll(command, connectorFile, filepath.Join(o.cluster.Dir, connectorFile)))
	}
}

// awaitRemoved waits until a removed node exits by itself, as the runbook says.
func (o *operator) awaitRemoved(p *node) {
	o.await("the end of "+p.ID, func(context.Context) error {
		cause, died := p.Died()
		if !died {
			return errors.New("it was removed, but is still running")
		}
		if cause != "exit status 0" {
			o.Fatalf("%s was removed, and ends with %s:\n%s", p.ID, cause, p.Tail())
		}
		return nil
	})
}

func (o *operator) run(machine, command string) {
	args, once := strings.CutPrefix(command, "nyala ")
	if loop := repeated.FindStringSubmatch(command); loop != nil {
		args = loop[1]
	} else if !once {
		o.Fatalf("the test does not know the command %q", command)
	}
	o.await(command, func(ctx context.Context) error {
		out, err := o.cluster.Nodes[o.index(machine)].Run(ctx, words(args)...)
		o.printed = string(out)
		if err != nil {
			err = fmt.Errorf("%w\n%s", err, out)
		}
		if once {
			rig.Check(o, err)
		}
		return err
	})
}

var word = regexp.MustCompile(`"([^"]*)"|(\S+)`)

// words splits a command line at the spaces outside double quotes.
func words(line string) (list []string) {
	for _, m := range word.FindAllStringSubmatch(line, -1) {
		list = append(list, m[1]+m[2])
	}
	return list
}

func (o *operator) edit(how string) {
	if id, ok := strings.CutPrefix(how, "take out "); ok {
		rig.Check(o, o.cluster.TakeOut(o.cluster.Nodes[o.index(id)]))
		return
	}
	p, err := o.cluster.Add()
	rig.Check(o, err)
	if how != "add "+p.ID {
		o.Fatalf("got the comment %q, want \"add %s\" or \"take out\" and a node", how, p.ID)
	}
	o.installed[p] = o.today
}

func (o *operator) checkDone() {
	for _, p := range o.cluster.Nodes {
		if !p.Running() || o.started[p] != o.today {
			o.Fatalf("%s does not run today's nyala:\n%s", p.ID, p.Tail())
		}
	}
	o.awaitHealthy()
	o.checkTables()
	o.checkFiles()
}
