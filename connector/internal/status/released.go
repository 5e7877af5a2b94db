package status

// Reports of nodes that run the previous release.

import (
	"cmp"

	"nyala/connector/api"
	"nyala/internal/codes"
)

// addCodes completes the report of a node of release 0.4.0, which sends only sentences.
func addCodes(l *api.Local) {
	l.Node.Code, l.FailingWork = codes.OfReleasedNode(l.Node.Reason), map[string]string{}
	for _, reason := range l.Failing {
		l.FailingWork[reason] = codes.OfReleasedWork(reason)
	}
	for _, text := range cmp.Or(l.Healing, &api.Healing{}).Waits {
		nodes, noQuorum := codes.OfReleasedRepair(text)
		l.Blocked = append(l.Blocked, api.BlockedRepair{Text: text, Nodes: nodes, NoQuorum: noQuorum})
	}
	for i, e := range l.Exports {
		l.Exports[i].Unregistered = codes.IsReleasedUnregistered(e.Reason)
	}
	for name, c := range l.Connectors {
		for i := range c.Partitions {
			p := &c.Partitions[i]
			p.Code, p.BadOffset = codes.OfReleasedPartition(p.Reason)
		}
		for topic, reason := range c.Absent {
			if codes.IsReleasedMissingTopic(reason) {
				c.Missing = append(c.Missing, topic)
			}
		}
		l.Connectors[name] = c
	}
}
