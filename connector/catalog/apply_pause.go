package catalog

// Commands that pause a connector at an exact cut, and that restart it.

import (
	"slices"

	"nyala/offsets"
)

// SetDesired pauses, stops or resumes a connector.
//
// Stopping the owners is not enough for a pause. After a crash, one tablet may hold offset 100
// while another lacks 99, and a replaced owner may still send rows. A pause therefore announces a
// settings version, which fences all owners and starts after the last stored record. While the
// connector is not running, owners decide only the records below the start of the active version.
type SetDesired struct {
	Connector string  `json:"connector"`
	Desired   Desired `json:"desired"`
}

// Kind implements Command.
func (SetDesired) Kind() Kind { return KindSetDesired }

func (d Desired) valid() bool { return d == Running || d == Paused || d == Stopped }

func (cmd SetDesired) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	switch {
	case old == nil:
		return rejected
	case !cmd.Desired.valid():
		return reject(Malformed, "connector %s: got desired state %q, want %s, %s or %s", old.Name, cmd.Desired, Running, Paused, Stopped)
	case old.Desired == cmd.Desired:
		return c.unchanged()
	}
	next := *old
	next.Desired, next.Since = cmd.Desired, c.now
	next.Restored = old.Restored && cmd.Desired != Running
	if cmd.Desired == Running {
		next.Unread = nil
	}
	if old.Desired == Running {
		next.Cutting = true
		c.fenceOwners(&next)
	}
	return c.withConnector(&next)
}

// fenceOwners announces a settings version that changes nothing. A version that is already pending
// serves as well, because no owner has used it.
func (c *change) fenceOwners(k *Connector) {
	v := k.InForce()
	if k.Coming == nil {
		k.Coming = &ComingSettings{Version: v.Version + 1, Settings: v.Settings, Schema: v.Schema, Since: c.now}
	}
}

// withoutRepeat tidies the versions after one was appended. Only the newest may repeat its
// predecessor; otherwise pauses would displace the versions that `nyala verify` needs.
func withoutRepeat(versions []SettingsVersion) []SettingsVersion {
	repeats := func(i int) bool {
		return i > 0 && versions[i].Settings == versions[i-1].Settings && versions[i].Schema == versions[i-1].Schema
	}
	last := len(versions) - 1
	if repeats(last) {
		versions[last].Replaced = versions[last-1].Replaced
	}
	if repeats(last - 1) {
		return slices.Delete(versions, last-1, last)
	}
	return versions
}

// AtCut reports whether the connector is paused or stopped, and has finished the records below its
// cut. The checkpoints must be at least as new as the connector.
func (k *Connector) AtCut(checkpoint func(offsets.Source) (int64, bool)) bool {
	return k.Desired != Running && !k.Cutting && !slices.ContainsFunc(k.InForce().From, func(p Position) bool {
		next, _ := checkpoint(p.source(k.Name))
		return next < k.Readable(p) && !k.Removed && !slices.Contains(k.Unread, p.Topic)
	})
}

// LeaveUnread leaves topics out of a connector's cut, because nobody would read up to it. Their
// checkpoints stay, so they resume there if they are read again.
type LeaveUnread struct {
	Connector string            `json:"connector"`
	Version   uint32            `json:"version"` // the settings version that starts at the cut
	Topics    []offsets.TopicID `json:"topics"`
}

// Kind implements Command.
func (LeaveUnread) Kind() Kind { return KindLeaveUnread }

func (cmd LeaveUnread) apply(c *change) Result {
	old, ok := c.view().Connector(cmd.Connector)
	if !ok || old.Desired == Running || old.Cutting || old.InForce().Version != cmd.Version {
		return c.unchanged()
	}
	next := *old
	next.Unread = append([]offsets.TopicID(nil), cmd.Topics...)
	return c.withConnector(&next)
}

// Cut returns a connector's checkpoints, sorted by source. If complete is set, the connector has
// decided exactly the records below them, and decides no others until it is resumed. Like
// Checkpoint, the result may be stale.
func (c *Catalog) Cut(connector string) (at []Position, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, ok := c.view.Load().Connector(connector)
	return positionsOf(c.mu.checkpoints, connector), ok && k.AtCut(c.mu.checkpoints.Get)
}

// positionsOf lists a connector's checkpoints, sorted by source.
func positionsOf(checkpoints *offsets.Checkpoints, connector string) (list []Position) {
	for s, next := range checkpoints.All() {
		if s.Connector == connector {
			list = append(list, Position{s.Topic, s.Partition, next})
		}
	}
	return list
}

// RestartConnector makes every node replace its instance of a connector. It passes through the
// catalog, so that it also reaches a node that is briefly unreachable.
type RestartConnector struct {
	Connector string `json:"connector"`
}

// Kind implements Command.
func (RestartConnector) Kind() Kind { return KindRestartConnector }

func (cmd RestartConnector) apply(c *change) Result {
	old, rejected := c.connectorToNote(cmd.Connector)
	if old == nil {
		return rejected
	}
	next := *old
	next.Restarts++
	return c.withConnector(&next)
}
