package status

// Problems: folds what the status finds into one reason for each cause.

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/internal/codes"
)

// The values of api.Problem.Cause. They never change.
const (
	causeNoQuorum     = "no_quorum"
	causeNotCreated   = "not_created"
	causeNodeDown     = "node_down"
	causeNodeStarting = "node_starting"
	causeNode         = "node"
	causeLink         = "link"
	causeProbation    = "probation"
	causeDiskFull     = "disk_full"
	causeDisk         = "disk"
	causeReplicas     = "replicas"
	causeRacks        = "racks"
	causeKafka        = "kafka"
	causeKafkaLogin   = "kafka_login"
	causeOtherKafka   = "other_kafka"
	causeLogDiverged  = "log_diverged"
	causeTopic        = "topic"
	causeGroup        = "group"
	causeQuota        = "quota"
	causeTransaction  = "open_transaction"
	causeSource       = "source"
	causeRegistry     = "schema_registry"
	causeBadRecord    = "bad_record"
	causeConnector    = "connector"
	causeWork         = "work"
	causeExport       = "export"
	causeBackup       = "backup"
	causeClock        = "clock"
	causeDeadRows     = "dead_rows"
	causeRetention    = "retention"
	causeExpiry       = "expiry"
	causeHeldRows     = "held_rows"
	causeTimelessRows = "rows_without_time"
	causeScrub        = "scrub"
	causeUnfinished   = "unfinished_write"
	causeOther        = "other"
)

const overdueRunbook = "docs/operate/troubleshooting.md#overdue-backups-exports-and-scrubs"

var runbooks = map[string]string{
	causeNoQuorum: "docs/operate/runbooks.md#a-lost-quorum", causeNodeDown: "docs/operate/runbooks.md#a-lost-node",
	causeDiskFull: "docs/operate/troubleshooting.md#full-disks", causeBadRecord: "docs/ingest/bad-records.md#stop-instead",
	causeClock: "docs/operate/runbooks.md#a-wrong-clock", causeRetention: "docs/operate/troubleshooting.md#overdue-retention",
	causeExpiry: "docs/operate/expiry.md#when-expiry-is-overdue",
	causeBackup: overdueRunbook, causeExport: overdueRunbook, causeScrub: overdueRunbook,
	causeUnfinished:   "docs/operate/troubleshooting.md#a-partly-written-batch",
	causeHeldRows:     "docs/operate/expiry.md#dead-letters-hold-their-rows",
	causeTimelessRows: "docs/operate/expiry.md#rows-without-a-time",
	causeDeadRows:     "docs/operate/delete.md#when-dead-rows-are-overdue",
	causeLink:         "docs/operate/runbooks.md#a-broken-link",
	causeSource:       "docs/ingest/mirrors.md#changes-that-a-mirror-cannot-follow",
	causeOtherKafka:   "docs/operate/kafka-failover.md#move-to-a-mirror",
	causeLogDiverged:  "docs/operate/kafka-failover.md#when-kafka-loses-records",
	causeQuota:        "docs/operate/troubleshooting.md#a-quota",
	causeTransaction:  "docs/operate/troubleshooting.md#an-open-transaction",
	causeRacks:        "docs/operate/cluster.md#survive-a-lost-zone",
}

// effectsMax bounds the effects of a problem: a connector may have thousands of partitions.
const effectsMax = 20

// cause is what is broken. The subject tells causes of one kind apart, such as by their node.
type cause struct{ kind, subject string }

// anyOf returns causes that match any subject.
func anyOf(kinds ...string) (all []cause) {
	for _, kind := range kinds {
		all = append(all, cause{kind: kind})
	}
	return all
}

// finding is something wrong that the status has found. It becomes an effect of the first finding
// with the same cause or, failing that, of the first in because that was found too. Otherwise it is
// a problem of its own. So no check needs to know what the others found, and none is suppressed: a
// problem has the worst severity of its effects.
type finding struct {
	cause
	severity     string // "" means degraded
	text, remedy string
	because      []cause // a cause without a subject matches any
	code         string  // as api.Problem.Code
	of           api.Subject
	kafka        string // the name of the Kafka cluster that it concerns; "" for the default one, or none
}

// kafkaCauses are the kinds of causes that exist once for each Kafka cluster.
var kafkaCauses = []string{causeKafka, causeKafkaLogin, causeTopic, causeGroup, causeRegistry, causeConnector, causeWork}

// scopedCause keeps the causes of different Kafka clusters apart, so that an outage of one never
// explains, and thereby hides, a problem with another.
type scopedCause struct {
	cause
	kafka string
}

// scoped returns what a cause means for this finding.
func (f finding) scoped(c cause) scopedCause {
	if slices.Contains(kafkaCauses, c.kind) {
		return scopedCause{c, f.kafka}
	}
	return scopedCause{cause: c}
}

func (f finding) problem() api.Problem {
	runbook := runbooks[f.kind]
	if f.code == codes.DeadLetters { // the cause's own runbook is for a partition that has stopped
		runbook = "docs/ingest/bad-records.md#dead-letters"
	}
	return api.Problem{Cause: f.kind, Code: f.code, Subject: f.of, Severity: api.Severities[rank(f.severity)], Text: f.text,
		Remedy: f.remedy, Runbook: runbook, Kafka: f.kafka}
}

func ofNode(name string) api.Subject      { return api.Subject{Kind: "node", Name: name} }
func ofConnector(name string) api.Subject { return api.Subject{Kind: "connector", Name: name} }
func ofTable(name string) api.Subject     { return api.Subject{Kind: "table", Name: name} }
func ofTablet(name string) api.Subject    { return api.Subject{Kind: "tablet", Name: name} }

func (s *clusterStatus) report(f finding) { s.findings = append(s.findings, f) }

// conclude turns the findings into problems, and derives the rest of the verdict from those.
func (s *clusterStatus) conclude() {
	s.Problems = fold(slices.Concat(s.notes, s.findings, s.others))
	for _, p := range s.Problems {
		if p.Severity == api.SeverityOK {
			s.Warnings = append(s.Warnings, p.String())
		} else {
			s.Reasons = append(s.Reasons, p.String())
		}
	}
	s.Healthy, s.Severity, s.Headline = true, api.SeverityOK, s.Cluster+" is healthy"
	if len(s.Reasons) > 0 {
		s.Healthy, s.Severity = false, s.Problems[0].Severity
		//nyala:allow prose it shortens the text
		s.Headline = fmt.Sprintf("%s is %s: %s", s.Cluster, s.Severity, firstStatement.FindStringSubmatch(s.Problems[0].Text)[1])
	}
	if len(s.Reasons) > 0 && s.Problems[0].Cause == causeNoQuorum && s.Problems[0].Code == codes.CutOff {
		s.Headline = fmt.Sprintf("the state of %s is unknown: node %s is cut off", s.Cluster, s.self)
	}
	if len(s.Reasons) > 1 {
		s.Headline += fmt.Sprintf(", and %d more", len(s.Reasons)-1)
	}
}

// firstStatement matches the start of any text, with its subjects: "node n1: the disk is full".
var firstStatement = regexp.MustCompile(`(?s)^((?:\w+ [^\s:]+: ){0,2}.*?)(?:[:;] |$)`)

func rank(severity string) int {
	return slices.Index(api.Severities, cmp.Or(severity, api.SeverityDegraded))
}

func worstFirst(a, b api.Problem) int { return rank(b.Severity) - rank(a.Severity) }

// fold returns the problems, worst first.
func fold(findings []finding) (problems []api.Problem) {
	parents, effects := parentsOf(findings), map[int][]finding{}
	for i, f := range findings {
		if root := rootOf(parents, i); root != i {
			effects[root] = append(effects[root], f)
		}
	}
	for i, f := range findings {
		if parents[i] != i {
			continue
		}
		p, worst := f.problem(), rank(f.severity)
		for _, e := range effects[i] {
			worst = max(worst, rank(e.severity))
			//nyala:allow prose it avoids printing a text twice
			if !strings.Contains(p.Text, e.text) {
				p.Effects = append(p.Effects, e.text)
			}
		}
		if more := len(p.Effects) - effectsMax; more > 0 {
			p.Effects = append(p.Effects[:effectsMax], fmt.Sprintf("and %d more", more))
		}
		p.Severity = api.Severities[worst]
		problems = append(problems, p)
	}
	slices.SortStableFunc(problems, worstFirst)
	return problems
}

// parentsOf returns for each finding the index of the one that explains it, or its own. The result
// has no cycles.
func parentsOf(findings []finding) []int {
	first, ofKind, parents := map[scopedCause]int{}, map[scopedCause]int{}, make([]int, len(findings))
	for i, f := range slices.Backward(findings) {
		first[f.scoped(f.cause)], ofKind[f.scoped(cause{kind: f.kind})] = i, i
	}
	for i, f := range findings {
		parents[i] = first[f.scoped(f.cause)]
	}
	for i, f := range findings {
		for _, c := range f.because {
			other, found := first[f.scoped(c)]
			if c.subject == "" {
				other, found = ofKind[f.scoped(c)]
			}
			if found && parents[i] == i && rootOf(parents, other) != i {
				parents[i] = other
			}
		}
	}
	return parents
}

func rootOf(parents []int, i int) int {
	for parents[i] != i {
		i = parents[i]
	}
	return i
}
