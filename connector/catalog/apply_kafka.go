package catalog

// Which Kafka cluster a connector reads, and which one each node reaches.
//
// A node's file has only the addresses of brokers. They may lead to another cluster after a failover,
// or on one node by mistake. Each connector therefore stores its cluster's id, and a node that finds
// another id reads nothing for it.

import (
	"cmp"
	"slices"
)

// KafkaReport is the id of the Kafka cluster that a node last found behind a section of its file.
type KafkaReport struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"` // in kafka_clusters; "" is the section kafka
	ID   string `json:"id"`
	At   Micros `json:"at"` // when the id last changed
}

// ReportKafka records a KafkaReport.
type ReportKafka struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	ID   string `json:"id"`
}

// AdoptKafka sets the Kafka cluster of a connector that has none. The first proposal wins.
type AdoptKafka struct {
	Connector   string `json:"connector"`
	Incarnation uint32 `json:"life"`
	ID          string `json:"id"`
}

// Kind implements Command.
func (ReportKafka) Kind() Kind { return KindReportKafka }
func (AdoptKafka) Kind() Kind  { return KindAdoptKafka }

func (cmd ReportKafka) apply(c *change) Result {
	view := c.view()
	if old, ok := view.KafkaReportOf(cmd.Node, cmd.Name); ok && old.ID == cmd.ID {
		return c.unchanged()
	}
	reports := slices.DeleteFunc(slices.Clone(view.KafkaReports), func(r KafkaReport) bool {
		_, exists := view.Node(r.Node)
		return !exists || (r.Node == cmd.Node && r.Name == cmd.Name)
	})
	reports = append(reports, KafkaReport{cmd.Node, cmd.Name, cmd.ID, c.now})
	slices.SortFunc(reports, func(a, b KafkaReport) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	c.edit().KafkaReports = reports
	return c.done()
}

func (cmd AdoptKafka) apply(c *change) Result {
	old, rejected := c.connectorOfIncarnation(cmd.Connector, cmd.Incarnation)
	if old == nil {
		return rejected
	} else if old.Kafka != "" {
		return c.unchanged()
	}
	next := *old
	next.Kafka = cmd.ID
	return c.withConnector(&next)
}

// KafkaReportOf returns what a node last found behind a section of its file.
func (s *Snapshot) KafkaReportOf(node, name string) (KafkaReport, bool) {
	i := slices.IndexFunc(s.KafkaReports, func(r KafkaReport) bool { return r.Node == node && r.Name == name })
	if i < 0 {
		return KafkaReport{}, false
	}
	return s.KafkaReports[i], true
}

// KafkaVotes divides the nodes that are not down by the Kafka cluster that they reach.
type KafkaVotes struct {
	For     []string // reach the cluster in question
	Against []string // reach another one
	Silent  []string // have not reached any
}

// Wins reports whether more nodes reach the cluster than reach others.
func (v KafkaVotes) Wins() bool { return len(v.For) > len(v.Against) }

// IsFinal reports whether the silent nodes could not change the outcome of Wins.
func (v KafkaVotes) IsFinal() bool {
	return len(v.For) > len(v.Against)+len(v.Silent) || len(v.For)+len(v.Silent) <= len(v.Against)
}

// VotesFor counts the nodes on which a section of the file leads to the Kafka cluster with an id.
func (s *Snapshot) VotesFor(name, id string) (votes KafkaVotes) {
	for _, n := range s.Nodes {
		if n.State == NodeDown {
			continue
		}
		switch report, ok := s.KafkaReportOf(n.Name, name); {
		case !ok:
			votes.Silent = append(votes.Silent, n.Name)
		case report.ID == id:
			votes.For = append(votes.For, n.Name)
		default:
			votes.Against = append(votes.Against, n.Name)
		}
	}
	return votes
}
