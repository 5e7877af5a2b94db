package yamldoc

// Navigation in a parsed file. A nil node is an absent one.

// Walk visits a node, and all keys, values and elements below it.
func (n *Node) Walk(visit func(*Node)) {
	if n == nil {
		return
	}
	visit(n)
	for _, e := range n.Entries {
		e.Key.Walk(visit)
		e.Value.Walk(visit)
	}
	for _, item := range n.Items {
		item.Walk(visit)
	}
}

// Get returns the value of a mapping's key.
func (n *Node) Get(key string) *Node {
	if n != nil {
		for _, e := range n.Entries {
			if e.Key.Text == key {
				return e.Value
			}
		}
	}
	return nil
}

// List returns the elements of a list.
func (n *Node) List() []*Node {
	if n == nil {
		return nil
	}
	return n.Items
}
