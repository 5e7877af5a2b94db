package catalog

// Connectors that the definition no longer has.

// SetRemoved sets Connector.Removed. The proposer must have seen that no node still runs a connector
// that it marks.
type SetRemoved struct {
	Connector string `json:"connector"`
	Removed   bool   `json:"removed"`
}

// Kind implements Command.
func (SetRemoved) Kind() Kind { return KindSetRemoved }

func (cmd SetRemoved) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	switch {
	case old == nil:
		return rejected
	case old.Removed == cmd.Removed:
		return c.unchanged()
	case !cmd.Removed && c.view().Swapping(old.Table): // the rebuild does not wait for its rows
		return reject(Conflict, "%s", c.view().Rebuild.Busy())
	}
	next := *old
	next.Removed = cmd.Removed
	if cmd.Removed && old.Desired != Running && !old.AtCut(c.checkpoints.Get) {
		c.fenceOwners(&next) // one on a node that is cut off may still be finishing the cut
	}
	return c.withConnector(&next)
}

// PlanRemovals lists the commands that mark exactly the connectors that w lacks as removed. It lists
// none without a revision, or for the empty w of a node that cannot read it.
func (s *Snapshot) PlanRemovals(w Wanted) (commands []Command) {
	if len(s.Definition.Revisions) == 0 || len(w.Tables) == 0 {
		return nil
	}
	wanted := map[string]bool{}
	for _, spec := range w.Connectors {
		wanted[spec.Name] = true
	}
	for _, k := range s.Connectors {
		if k.Removed == wanted[k.Name] && (!k.Removed || !s.Swapping(k.Table)) {
			commands = append(commands, SetRemoved{k.Name, !k.Removed})
		}
	}
	return commands
}
