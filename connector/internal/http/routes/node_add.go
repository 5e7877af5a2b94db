package routes

// The route that adds a node.

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

// addNode records a new node, or the new addresses of one that is down.
func (s *Routes) addNode(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	node, err := configs.ParseClusterNode(r.PathValue("node"), q.Get("peer"), q.Get("http"), q.Get("rack"))
	if err != nil {
		return web.BadRequest("%v", err)
	}
	if err := s.checkAddition(r.Context(), node); err != nil {
		return err
	}
	if err := s.changeCatalog(r.Context(), catalog.AddNode{Name: node.ID, Peer: node.Peer, HTTP: node.HTTP, Rack: node.Rack}); err != nil {
		return err
	}
	return s.writeNode(w, r, node.ID)
}

// checkAddition rejects addresses that would have no effect, or would cut a running node off.
func (s *Routes) checkAddition(ctx context.Context, node configs.ClusterNode) error {
	differs := func(peer, address, rack string) bool {
		old := configs.ClusterNode{Peer: peer, HTTP: address}
		return peer != node.Peer || old.ClientAddress() != node.ClientAddress() || node.Rack != "" && node.Rack != rack
	}
	if listed, ok := s.Directory.InFile(node.ID); ok && differs(listed.Peer, listed.HTTP, cmp.Or(listed.Rack, node.Rack)) {
		return web.Errorf(http.StatusConflict, "node_exists", "the configuration file of %s lists %s with other addresses or another "+
			"rack: choose a new id, or edit the files that list it and reload them", s.System.Self.Node, node.ID)
	}
	for _, other := range s.Directory.All() {
		if other.ID != node.ID && other.Peer == node.Peer {
			return web.Errorf(http.StatusConflict, "node_exists", "%s is already the peer address of %s", node.Peer, other.ID)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, electionLimit+s.System.Timeout())
	defer cancel()
	view, err := s.System.Latest(ctx)
	if err != nil {
		return err
	}
	old, joined := view.Node(node.ID)
	if !joined || !differs(old.Peer, old.HTTP, old.Rack) {
		return nil
	}
	runs := func(n api.Node) bool { return n.ID == node.ID && n.State != api.StateDown }
	if slices.ContainsFunc(s.SharedCluster.Brief(ctx).Nodes, runs) {
		return web.Errorf(http.StatusConflict, "node_exists",
			"node %s is running at %s: choose a new id, or stop it before you change its addresses or rack", node.ID, old.Peer)
	}
	return nil
}

// withdrawNode undoes the addition of a node that has not joined.
func (s *Routes) withdrawNode(w http.ResponseWriter, r *http.Request, name string) error {
	if err := s.checkNoDuties(s.Catalog.Snapshot(), name); err != nil {
		return err
	}
	err := s.changeCatalog(r.Context(), catalog.RemoveNode{Name: name})
	if _, added := s.Catalog.Snapshot().Added(name); err != nil && added { // a retry finds no such node
		return err
	}
	return web.WriteJSON(w, api.RemovedNode{ID: name})
}
