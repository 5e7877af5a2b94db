// Directory: the cluster's nodes and their addresses.

package directory

import (
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
)

// Directory lists the cluster's nodes. It is safe for concurrent use.
type Directory struct {
	self string
	file []configs.ClusterNode
	view func() *catalog.Snapshot
}

// New returns the directory of the node self, with the nodes of its file.
func New(self string, file []configs.ClusterNode) *Directory {
	return &Directory{self: self, file: file, view: func() *catalog.Snapshot { return &catalog.Snapshot{} }}
}

// Follow connects the directory to the catalog. Call it before the node accepts peers.
func (d *Directory) Follow(view func() *catalog.Snapshot) { d.view = view }

// All returns the nodes, including this one and those that have not joined yet, but no removed ones.
// The result is read-only.
func (d *Directory) All() []configs.ClusterNode {
	view := d.view()
	return slices.DeleteFunc(slices.Clone(d.file), func(n configs.ClusterNode) bool { return view.WasRemoved(n.ID) })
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
	if i := slices.IndexFunc(d.file, func(n configs.ClusterNode) bool { return n.ID == id }); i >= 0 {
		return d.file[i], true
	}
	return configs.ClusterNode{}, false
}

// Address returns the peer address of a node, or "" if it is unknown.
func (d *Directory) Address(id string) string {
	n, _ := d.Node(id)
	return n.Peer
}
