package catalog

// Moving all replicas of one node to another: the ReplaceNode command.

// ReplaceNode drains a node, and names the node that takes its replicas. SetNodeState cancels it.
type ReplaceNode struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"`
	By          string `json:"by"`
}

// Kind implements Command.
func (ReplaceNode) Kind() Kind { return KindReplaceNode }

func (cmd ReplaceNode) apply(c *change) Result {
	old, ok := c.view().Node(cmd.Name)
	if !ok || old.Incarnation != cmd.Incarnation {
		return reject(NodeNotFound, "there is no node %s#%s", cmd.Name, cmd.Incarnation)
	}
	if by, ok := c.view().Node(cmd.By); !ok || by == old || by.State == NodeDraining {
		return reject(Conflict, "node %s: %s cannot take its replicas", cmd.Name, cmd.By)
	}
	if old.State == NodeDraining && old.Successor == cmd.By {
		return c.unchanged()
	}
	next := *old
	next.Successor = cmd.By
	if old.State != NodeDraining {
		next.State, next.Since = NodeDraining, c.now
	}
	return c.withNode(&next)
}
