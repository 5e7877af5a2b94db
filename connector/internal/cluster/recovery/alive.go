package recovery

// The search for signs that the nodes which seem lost are only cut off.

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	// lingerMax exceeds the time for which a dead node keeps its connections, and its membership in a
	// stable consumer group.
	lingerMax = 25 * time.Second
	// afterRebalance exceeds a session timeout. A member that died while it was joining stays until the
	// rebalance ends, and only then does its session start to expire.
	afterRebalance = 12 * time.Second
	searchMax      = 2 * time.Minute // a group may never stop rebalancing
	searchInterval = time.Second
)

// search looks for signs of life. A recovery beside nodes that still run splits the cluster in two.
//
// A response or a new commit is proof. A connection or a group membership outlasts its node, so it
// counts only if it persists. Finding nothing proves nothing, and a check that fails does not block
// the recovery: Kafka may have been lost with the nodes.
type search struct {
	*Recoverer
	planned *recoveryPlan

	proofs     []string
	unchecked  []string
	heard      map[string][]catalog.Member     // by surviving node, as it last reported
	groups     map[string]ingest.GroupActivity // by connector, as Kafka last reported
	rebalanced time.Time                       // when one of them was last seen rebalancing
}

// checkedPlan plans a recovery, and rejects it if the named nodes show signs of life. Without names,
// the plan only lists those signs.
func (r *Recoverer) checkedPlan(req *http.Request) (*recoveryPlan, error) {
	p, err := r.planFor(req)
	if err != nil || len(p.command.Lost) == 0 || p.Catalog == "" && len(p.Tablets) == 0 {
		return p, err
	}
	s := search{Recoverer: r, planned: p, heard: map[string][]catalog.Member{}, groups: map[string]ingest.GroupActivity{}}
	signs, waited := s.run(req.Context())
	switch {
	case req.Context().Err() != nil:
		return nil, req.Context().Err()
	case len(signs) > 0 && req.URL.Query().Get("lost") != "":
		return nil, s.rejection(signs)
	case waited:
		if p, err = r.planFor(req); err != nil {
			return nil, err
		}
	}
	p.Alive, p.Unchecked = signs, s.unchecked
	return p, nil
}

// run returns the signs of life, and whether it has waited for any to end.
func (s *search) run(ctx context.Context) (signs []string, waited bool) {
	s.probeHTTP(ctx)
	for begin := time.Now(); ; waited = true {
		s.unchecked = nil
		s.querySurvivors(ctx)
		s.queryGroups(ctx)
		signs = slices.Concat(s.proofs, s.connections(), s.memberships())
		persist := time.Since(begin) > lingerMax && time.Since(s.rebalanced) > afterRebalance || time.Since(begin) > searchMax
		if len(signs) == 0 || len(s.proofs) > 0 || persist || !wait.Sleep(ctx, searchInterval) {
			return signs, waited
		}
	}
}

func (s *search) rejection(signs []string) error {
	text := fmt.Sprintf("nodes that are named as lost seem to be alive, and %s may only be cut off from them: %s. A recovery would "+
		"split the cluster in two, so nothing was changed. Repair the network between the `peer` addresses, or stop those nodes "+
		"permanently and try again", s.System.Self.Node, strings.Join(signs, "; "))
	if len(s.proofs) == 0 && len(s.memberships()) > 0 {
		text += ". If they have just stopped, try again after the brokers' session timeout, which is at most 5 minutes"
	}
	if len(s.unchecked) > 0 {
		text += ". Not checked: " + strings.Join(s.unchecked, "; ")
	}
	return web.Errorf(http.StatusConflict, "node_up", "%s", text)
}

// probeHTTP skips a node whose data directory the handshake rejects: it runs, but its data is lost.
func (s *search) probeHTTP(ctx context.Context) {
	lost := map[string]catalog.Member{}
	for _, m := range s.planned.command.Lost {
		rejected := slices.ContainsFunc(s.Raft.Rejections(), func(r *raftlog.RejectedError) bool {
			return r.Peer.Node == m.Node && r.Objection == raftlog.OlderCopy && !r.Self
		})
		if !rejected && !slices.Contains(s.planned.responded, m.Node) {
			lost[m.Node] = m
		}
	}
	names := slices.Sorted(maps.Keys(lost))
	alive, _ := peer.QueryEach(ctx, names, peer.CallLimit, func(ctx context.Context, name string) (bool, error) {
		node, known := s.Directory.Node(name)
		if !known {
			return false, nil
		}
		return s.Peers.IsAlive(ctx, lost[name], node.ClientAddress())
	})
	for _, name := range names {
		if alive[name] {
			node, _ := s.Directory.Node(name)
			s.proofs = append(s.proofs, fmt.Sprintf("%s responds at its http address %s", name, node.ClientAddress()))
		}
	}
}

// heardMembers lists the members that have a connection with this node. It never returns nil.
func (r *Recoverer) heardMembers() []catalog.Member {
	heard := []catalog.Member{}
	for _, n := range r.Catalog.Snapshot().Nodes {
		if r.Raft.Hears(n.Name, n.Incarnation) {
			heard = append(heard, n.Member())
		}
	}
	return heard
}

func (s *search) querySurvivors(ctx context.Context) {
	reports, _ := peer.QueryEach(ctx, s.planned.responded, peer.CallLimit, func(ctx context.Context, node string) (nodeState, error) {
		return replicaStateMethod.Call(ctx, s.Raft, node, []catalog.TabletID{})
	})
	for _, node := range s.planned.responded {
		if heard := reports[node].Hears; heard != nil {
			s.heard[node] = heard
		} else {
			s.unchecked = append(s.unchecked, "whom "+node+" hears, because it did not respond")
		}
	}
}

func (s *search) connections() (signs []string) {
	for _, m := range s.planned.command.Lost {
		if i := slices.IndexFunc(s.planned.responded, func(node string) bool { return slices.Contains(s.heard[node], m) }); i >= 0 {
			signs = append(signs, fmt.Sprintf("%s still hears %s", s.planned.responded[i], m.Node))
		}
	}
	return signs
}
