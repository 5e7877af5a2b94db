package directory

// Directory: the cluster's nodes and their addresses.

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"nyala/configs"
	"nyala/connector/catalog"
)

// Directory lists the nodes of the node's file and those of the catalog. It is safe for concurrent use.
//
// The file's addresses take precedence. An operator can correct them without a quorum, and they may differ
// by machine.
//
// A node that is new, or was down, may not know the catalog's leader, and with TLS it then rejects the
// only node that could update its catalog. So a peer's newer Roster stands in for the catalog until that
// has caught up.
type Directory struct {
	self    string
	view    func() *catalog.Snapshot
	file    atomic.Pointer[[]configs.ClusterNode]
	learned atomic.Pointer[Roster] // may be nil
}

// Roster is what one generation of the catalog says about the nodes.
type Roster struct {
	Generation uint64            `json:"generation"`
	Nodes      []catalog.AddNode `json:"nodes"`
	Removed    []string          `json:"removed,omitempty"` // and not added again
}

// RosterOf returns the roster of a view.
func RosterOf(view *catalog.Snapshot) *Roster {
	r := &Roster{Generation: view.Generation, Nodes: view.Addresses()}
	for _, n := range view.RemovedNodes {
		if !view.Awaits(n.Name) {
			r.Removed = append(r.Removed, n.Name)
		}
	}
	return r
}

// New returns the directory of the node self, with the nodes of its file.
func New(self string, file []configs.ClusterNode) *Directory {
	d := &Directory{self: self, view: func() *catalog.Snapshot { return &catalog.Snapshot{} }}
	d.SetFile(file)
	return d
}

// Follow connects the directory to the catalog. Call it before the node accepts peers.
func (d *Directory) Follow(view func() *catalog.Snapshot) { d.view = view }

// SetFile replaces the nodes of the file.
func (d *Directory) SetFile(nodes []configs.ClusterNode) { d.file.Store(&nodes) }

// File returns the nodes of the file. The result is read-only.
func (d *Directory) File() []configs.ClusterNode { return *d.file.Load() }

// Learn replaces the roster from a peer. nil discards it.
func (d *Directory) Learn(r *Roster) { d.learned.Store(r) }

// Behind reports whether a peer's roster stands in for the catalog.
func (d *Directory) Behind() bool { return d.learned.Load().newerThan(d.view()) }

func (r *Roster) newerThan(view *catalog.Snapshot) bool {
	return r != nil && r.Generation > view.Generation
}

func (d *Directory) roster() *Roster {
	view := d.view()
	if r := d.learned.Load(); r.newerThan(view) {
		return r
	}
	return RosterOf(view)
}

// All returns the nodes, including this one and those that have not joined yet, but no removed ones.
// Those of the file come first.
func (d *Directory) All() []configs.ClusterNode {
	r := d.roster()
	return slices.DeleteFunc(r.merge(d.File()), func(n configs.ClusterNode) bool { return slices.Contains(r.Removed, n.ID) })
}

// IDs returns the ids of All.
func (d *Directory) IDs() (ids []string) {
	for _, n := range d.All() {
		ids = append(ids, n.ID)
	}
	return ids
}

// Others returns IDs without this node.
func (d *Directory) Others() []string {
	return slices.DeleteFunc(d.IDs(), func(id string) bool { return id == d.self })
}

// Node looks up a node. It also finds a removed one that the file lists, because that may rejoin.
func (d *Directory) Node(id string) (configs.ClusterNode, bool) {
	return find(d.roster().merge(d.File()), id)
}

// InFile looks up a node in the file.
func (d *Directory) InFile(id string) (configs.ClusterNode, bool) { return find(d.File(), id) }

// Address returns the peer address of a node, or "" if it is unknown.
func (d *Directory) Address(id string) string {
	n, _ := d.Node(id)
	return n.Peer
}

// Rack returns the rack of this node.
func (d *Directory) Rack() string {
	n, _ := d.Node(d.self)
	return n.Rack
}

// Unknown returns the error for a node that is not in the directory.
func Unknown(id string) error {
	return fmt.Errorf("node %.100q has not been added to the cluster, or was removed: run nyala node add", id)
}

// Complete returns a configuration that also lists the catalog's nodes, to validate a definition.
func Complete(c *configs.Config, view *catalog.Snapshot) *configs.Config {
	out := *c
	out.Cluster.Nodes = RosterOf(view).merge(c.Cluster.Nodes)
	return &out
}

// merge returns the nodes of a file, followed by the roster's other nodes.
func (r *Roster) merge(file []configs.ClusterNode) []configs.ClusterNode {
	nodes := slices.Clone(file)
	for _, n := range r.Nodes {
		if i := index(file, n.Name); i >= 0 {
			nodes[i].Rack = cmp.Or(n.Rack, file[i].Rack)
			continue
		}
		if slices.ContainsFunc(file, func(o configs.ClusterNode) bool { return o.Peer == n.Peer && !slices.Contains(r.Removed, o.ID) }) {
			n.Peer = "" // another node has taken it over, and must not get this one's requests
		}
		nodes = append(nodes, configs.ClusterNode{ID: n.Name, Peer: n.Peer, HTTP: n.HTTP, Rack: n.Rack})
	}
	return nodes
}

func index(nodes []configs.ClusterNode, id string) int {
	return slices.IndexFunc(nodes, func(n configs.ClusterNode) bool { return n.ID == id })
}

func find(nodes []configs.ClusterNode, id string) (configs.ClusterNode, bool) {
	if i := index(nodes, id); i >= 0 {
		return nodes[i], true
	}
	return configs.ClusterNode{}, false
}
