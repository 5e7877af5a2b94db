package status

// Status reasons and notes for a connector, one sentence each.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/internal/codes"
	"nyala/internal/kafkaname"
)

// Thresholds for a connector's reasons and notes. Each message says what is wrong, where, and what
// to do.

const (
	rejectedShare = 20 // one record in this many may be rejected without making the cluster unhealthy
	namedMost     = 8  // partitions or columns named in one message
)

// unresponsive is the subject of the cause that Kafka does not respond.
const unresponsive = "unresponsive"

// findings returns why a connector is unhealthy.
func (m *mergedConnector) findings() (list []Finding) {
	add := func(c Cause, because []Cause, remedy, format string, args ...any) {
		list = append(list, Finding{Cause: c, Because: because, Remedy: remedy, Text: "connector " + m.Name + fmt.Sprintf(format, args...)})
	}
	outside := AnyOf(CauseNotCreated, CauseNoQuorum, CauseKafkaLogin, CauseKafka, CauseNodeDown, CauseNodeStarting, CauseLink)
	outside = append(outside, Cause{CauseOtherKafka, m.Name}, Cause{CauseGroup, m.Name})
	for _, silent := range m.silent {
		list = append(list, Finding{Cause: Cause{CauseKafka, unresponsive}, Text: silent, Because: AnyOf(CauseKafkaLogin),
			Remedy: "ingestion is stalled, or its lag is unknown: check the brokers and the network"})
	}
	for _, topic := range slices.Sorted(maps.Keys(m.absent)) {
		f := Finding{Cause: Cause{CauseTopic, topic}, Code: codes.UnreadableTopic,
			Text: fmt.Sprintf("connector %s: topic %s cannot be read: %s", m.Name, topic, m.absent[topic])}
		if slices.Contains(m.denied, topic) {
			f.Code = codes.TopicDenied
		}
		list = append(list, f)
	}
	list = append(list, m.stallFindings(true)...)
	if m.State == api.ConnectorStarting && m.Reason == "" {
		m.Reason = "the consumer group has not assigned it any partitions yet"
	}
	list = append(list, m.stoppedFindings()...)
	switch stopped := slices.ContainsFunc(m.Partitions, hasStopped); {
	case m.unreadable():
		m.Reason = "none of its topics can be read"
	case m.State == api.ConnectorFailed && !stopped:
		add(Cause{CauseConnector, m.Reason}, []Cause{{CauseOtherKafka, m.Name}}, "", " is failed: %s", m.Reason)
	case m.State != api.ConnectorFailed && !api.HealthyState(m.State):
		add(Cause{CauseConnector, m.Reason}, outside, "if this persists, check the brokers' addresses, credentials, topic names and ACLs",
			" is %s: %s", m.State, m.Reason)
	}
	list = append(list, m.unreadFindings(outside)...)
	if m.rejectsMany() {
		list = append(list, m.rejectedFinding(api.SeverityDegraded))
	}
	if len(list) == 0 && m.LagUnknown && (len(m.Partitions) < m.count || m.LagSeconds >= ingest.SilentAfter.Seconds()) {
		add(Cause{CauseConnector, "lag"}, outside, "if this persists, run nyala connector restart "+m.Name, ": its lag is unknown")
	}
	return list
}

// stallCauses has the kind of cause for each code of an api.Stall.
var stallCauses = map[string]string{codes.Quota: CauseQuota, codes.OpenTransaction: CauseTransaction, codes.GroupDenied: CauseGroup}

// stallFindings returns either the stalls that block records, or those that only delay them, as notes.
func (m *mergedConnector) stallFindings(blocks bool) (list []Finding) {
	for _, s := range m.stalls {
		if s.Blocks != blocks {
			continue
		}
		f := Finding{Cause: Cause{cmp.Or(stallCauses[s.Code], CauseConnector), m.Name}, Code: s.Code, Remedy: s.Remedy,
			Text: fmt.Sprintf("connector %s: %s", m.Name, s.Text)}
		if !blocks {
			f.Severity = api.SeverityOK
		}
		list = append(list, f)
	}
	return list
}

func hasStopped(p api.Partition) bool {
	return p.State == api.ConnectorFailed || p.State == partitionRecreated
}

// stoppedFindings returns a finding for each partition that has stopped or is blocked.
func (m *mergedConnector) stoppedFindings() (list []Finding) {
	for _, p := range m.Partitions {
		f := Finding{Cause: Cause{CauseConnector, m.Name + " " + p.State}, Because: []Cause{{CauseTopic, p.Topic}},
			Text:   fmt.Sprintf("connector %s is failed: %s/%d: %s", m.Name, p.Topic, p.Partition, p.Reason),
			Remedy: "fix the cause, then run nyala connector restart " + m.Name}
		switch {
		case p.Held:
			f.Text, f.Remedy = fmt.Sprintf("connector %s: partition %d of %s %s", m.Name, p.Partition, p.Topic, p.Reason), ""
			f.Because = append(f.Because, AnyOf(CauseNoQuorum)...)
			if p.Code == codes.SchemaRegistry {
				f.Cause, f.Because = Cause{Kind: CauseRegistry}, nil
				f.Remedy = "check the registry and " + kafkaname.Section(m.Kafka) + ".schema_registry"
			}
		case !hasStopped(p):
			continue
		case p.Code == codes.LogDiverged:
			f.Cause, f.Remedy = Cause{CauseLogDiverged, m.Name}, ""
		case p.Code == codes.TopicCopied: // its reason ends with the remedy
			f.Remedy = ""
		case p.Code == codes.BadRecord:
			f.Cause, f.Remedy = Cause{CauseBadRecord, m.Name}, skipRemedy(m.Name, p, p.BadOffset)
		}
		if !p.Held {
			f.Code = codes.StoppedPartition
		}
		list = append(list, f)
	}
	return list
}

// skipRemedy returns the commands that show and skip a bad record. The seek asks for confirmation if
// it would also skip earlier records.
func skipRemedy(connector string, p api.Partition, offset int64) string {
	partition, yes := fmt.Sprintf("%s:%d", p.Topic, p.Partition), ""
	if p.Watermark >= offset {
		yes = " --yes"
	}
	return fmt.Sprintf("to see it: nyala trace %s:%d; correct the connector's settings, or skip it: nyala connector pause %s && "+
		"nyala connector seek %[3]s --to %[1]s:%[4]d%[5]s && nyala connector resume %[3]s", partition, offset, connector, offset+1, yes)
}

// unreadable reports whether a connector can read none of its topics.
func (m *mergedConnector) unreadable() bool {
	readable := slices.ContainsFunc(m.Partitions, func(p api.Partition) bool { return m.absent[p.Topic] == "" })
	return len(m.absent) > 0 && !readable && (m.State == api.ConnectorRunning || m.State == api.ConnectorStarting)
}

// unreadFindings returns one finding for each topic and reader.
func (m *mergedConnector) unreadFindings(because []Cause) (list []Finding) {
	type share struct{ topic, reader string }
	shares := map[share][]string{}
	var order []share
	for _, p := range m.Partitions {
		if p.State != api.ConnectorUnassigned || p.Reader == "" && m.State == api.ConnectorStarting {
			continue // already reported as starting
		}
		k := share{p.Topic, p.Reader}
		if shares[k] == nil {
			order = append(order, k)
		}
		shares[k] = append(shares[k], strconv.Itoa(int(p.Partition)))
	}
	for _, k := range order {
		what, verb := "partition ", "is"
		if len(shares[k]) > 1 {
			what, verb = "partitions ", "are"
		}
		what = fmt.Sprintf("connector %s: %s%s of %s %s", m.Name, what, shorten(shares[k]), k.topic, verb)
		f := Finding{Cause: Cause{CauseConnector, "read by " + k.reader}, Code: codes.UnreadPartition,
			Because: append(slices.Clone(because), Cause{CauseTopic, k.topic}),
			Text:    what + " currently read by no node: the consumer group should assign one within a minute"}
		if k.reader != "" {
			f.Because, f.Text = nil, fmt.Sprintf("%s read by another consumer of its group %s, %s, so those rows do not reach the table: "+
				"stop that consumer, or move it to its own group", what, m.group, k.reader)
		}
		list = append(list, f)
	}
	return list
}

// hints returns notes that do not affect the connector's health.
func (m *mergedConnector) hints() (list []string) {
	isReported := func(r api.Rescued) bool { return slices.Contains(m.oftenRescued, r.Column) }
	list, _ = DescribeRescued(slices.DeleteFunc(slices.Clone(m.Rescued), isReported))
	if f := &m.filled; f.Rows >= catalog.EmptyRowsNoted && len(f.Empty) > 0 {
		noun, path := "column ", "its path"
		if len(f.Empty) > 1 {
			noun, path = "columns ", "their paths"
		}
		list = append(list, fmt.Sprintf("%s%s of %s had no value in any of the last %d records: check %s in `fields`",
			noun, shorten(f.Empty), m.Table, f.Rows, path))
	}
	return list
}

// rejectsMany reports whether too many records were rejected. A single one counts only if it was
// the only record.
func (m *mergedConnector) rejectsMany() bool {
	r := &m.recent
	return r.Refused*rejectedShare > r.Records && (r.Refused > 1 || r.Records == 1)
}

// rejectedFinding reports the recent dead letters. They are not stored while their topic fails.
func (m *mergedConnector) rejectedFinding(severity string) Finding {
	remedy := "fix the producer, the column's type or the connector's settings, then replay the dead letters"
	if m.letterReader != "" {
		remedy = "fix the producer, the column's type or the connector's settings. Connector " + m.letterReader + " reads these dead " +
			"letters from the dead_letter_topic, so replay only those that it rejects too"
	}
	if m.rejectsSource {
		remedy = "follow the remedy for the change of its source table, and do not replay these dead letters, " +
			"because that would change the order of the events"
	}
	return Finding{Cause: Cause{CauseBadRecord, m.Name}, Severity: severity, Because: []Cause{{CauseWork, ingest.WorkDeadLetter}},
		Code: codes.DeadLetters, Text: fmt.Sprintf("connector %s: %s", m.Name, m.rejected()), Remedy: remedy}
}

// rejected describes how many records were rejected, and the most common reason.
func (m *mergedConnector) rejected() string {
	r := &m.recent
	verb := "were"
	if r.Refused == 1 {
		verb = "was"
	}
	text := fmt.Sprintf("%d of %d records of the last %d minutes %s rejected", r.Refused, r.Records, int(ingest.RecentSpan.Minutes()), verb)
	if len(r.Refusals) > 0 {
		top := slices.MaxFunc(r.Refusals, func(a, b api.Refusal) int { return int(a.Records - b.Records) })
		if len(r.Refusals) > 1 {
			text += fmt.Sprintf(", %d of them", top.Records)
		}
		text += " for " + strings.TrimSpace(top.Example)
	}
	return text + ". To see them: nyala dead-letters list --state new"
}

// shorten joins the first items of a list, and counts the rest.
func shorten(list []string) string {
	if len(list) <= namedMost {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:namedMost], ", "), len(list)-namedMost)
}
