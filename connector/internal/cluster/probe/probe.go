package probe

// Prober, on the node that requests a probe and on those that run it.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/peer"
	"nyala/raftlog"
)

const (
	probeLimit  = 15 * time.Second
	answerLimit = probeLimit + 5*time.Second // for the removal of the probe's files, and for the network
)

var method = peer.Method[Request, answer]{Number: 20, Name: "probe", Timeout: answerLimit + time.Second}

// Request describes a destination and its use.
type Request struct {
	Location string           `json:"location"`
	Need     place.Guarantees `json:"need"`
	Private  bool             `json:"private,omitempty"` // its files are not for other programs
}

// answer is the zero value if the destination has passed.
type answer struct {
	Unfit   string `json:"unfit,omitempty"`   // what it denies or lacks
	Unknown string `json:"unknown,omitempty"` // why the node could not find out
}

// Outcome is what the nodes have found.
type Outcome struct {
	Passed  []string // the nodes that can use the destination
	Unfit   error    // why the first of the others cannot, or nil
	Unknown error    // which nodes could not find out and why, or nil
}

// Prober requests probes, and runs those of its node.
type Prober struct {
	Raft            *raftlog.Log
	File            func() *configs.Config // the node's current file
	Public, Private place.Options          // for a Request that is not private, and for one that is
}

// Handler answers the requests of all nodes.
func (p *Prober) Handler() peer.Handler { return method.Handle(p.serve) }

// Probe has a node test a destination, or all nodes if that is "".
func (p *Prober) Probe(ctx context.Context, q Request, node string, nodes control.Nodes) (o Outcome) {
	names := nodes.Names
	if node != "" {
		names = []string{node}
	}
	answers := make([]answer, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() { answers[i] = p.request(ctx, q, name, nodes.Said[name]) })
	}
	all.Wait()

	// The nodes mostly have the same cause, so the first one stands for all.
	var unfit, unknown group
	for i, a := range answers {
		switch {
		case a.Unfit != "":
			unfit.add(names[i], a.Unfit)
		case a.Unknown != "":
			unknown.add(names[i], a.Unknown)
		default:
			o.Passed = append(o.Passed, names[i])
		}
	}
	o.Unfit, o.Unknown = unfit.err(), unknown.err()
	return o
}

// group has the nodes with one kind of answer, and the cause of the first.
type group struct {
	nodes []string
	cause string
}

func (g *group) add(node, cause string) {
	if g.nodes == nil {
		g.cause = cause
	}
	g.nodes = append(g.nodes, node)
}

func (g *group) err() error {
	switch len(g.nodes) {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("on node %s: %s", g.nodes[0], g.cause)
	}
	return fmt.Errorf("on nodes %s; on %s: %s", strings.Join(g.nodes, ", "), g.nodes[0], g.cause)
}

func (p *Prober) request(ctx context.Context, q Request, node string, report api.Local) answer {
	switch {
	case report.Node.State == "", report.Node.State == api.StateDown:
		return answer{Unknown: "the node is down"}
	case report.Format < catalog.FeatureProbes.Format():
		return answer{Unknown: "the node runs an earlier release"}
	}
	a, err := method.Call(ctx, p.Raft, node, q)
	if err != nil {
		return answer{Unknown: "the node has not answered: " + err.Error()}
	}
	return a
}

func (p *Prober) serve(ctx context.Context, q Request) (answer, error) {
	file, options := p.File(), p.Public
	if q.Private {
		options = p.Private
	}
	s3, allowed := file.DestinationAt(q.Location)
	if !allowed { // its file may be reloaded next, and until then its status says so
		return answer{Unknown: "add it to node.destinations in the node's file, and reload that"}, nil
	}
	to, s3, err := configs.Destination{To: q.Location, S3: s3}.OnThisMachine(options.Env)
	if err != nil {
		return answerOf(err), nil
	}
	options.S3, options.HDFS = s3, file.HDFSAt(q.Location)

	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, probeLimit)
		defer cancel()
		done <- place.Probe(ctx, to, options, q.Need)
	}()
	select {
	case err := <-done:
		return answerOf(err), nil
	case <-time.After(answerLimit):
		return answer{Unknown: fmt.Sprintf("it has not responded for %s", answerLimit)}, nil
	}
}

func answerOf(err error) answer {
	if err == nil {
		return answer{}
	}
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if errors.Is(err, place.ErrUnreachable) {
		return answer{Unknown: text}
	}
	return answer{Unfit: text}
}
