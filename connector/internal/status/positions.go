package status

// Reasons for connectors whose checkpoints no longer fit their Kafka.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/connector/catalog"
	"nyala/internal/codes"
)

// reportPositions reports what the catalog knows, so that it also shows while the connector is paused.
// kafkaName is the connector's entry in kafka_clusters, or "".
func (s *Builder) reportPositions(m *mergedConnector, k *catalog.Connector, kafkaName string) {
	for _, f := range slices.Concat(s.otherKafka(k, kafkaName), divergedLogs(k)) {
		f.Of = OfConnector(k.Name)
		s.Report(f)
		m.Problems = append(m.Problems, f.problem())
	}
}

// otherKafka returns a finding if nodes reach another Kafka cluster than that of the checkpoints.
func (s *Builder) otherKafka(k *catalog.Connector, kafkaName string) []Finding {
	votes := s.View.VotesFor(kafkaName, k.Kafka)
	if k.Kafka == "" || len(votes.Against) == 0 {
		return nil
	}
	report, _ := s.View.KafkaReportOf(votes.Against[0], kafkaName)
	f := Finding{Cause: Cause{CauseOtherKafka, k.Name}, Code: codes.OtherKafka,
		Text: fmt.Sprintf("connector %s has stopped, because its brokers now belong to another Kafka cluster (id %q) than its "+
			"checkpoints (id %q)", k.Name, report.ID, k.Kafka),
		Remedy: "if that is a mistake, correct the brokers. If it is a mirror, run nyala connector seek " + k.Name + " --to mirror"}
	if len(votes.For) > 0 {
		f.Text = fmt.Sprintf("connector %s reads nothing on %s, whose brokers belong to another Kafka cluster (id %q) than its "+
			"checkpoints (id %q)", k.Name, shorten(votes.Against), report.ID, k.Kafka)
		f.Remedy = "give all nodes the same brokers, and restart those that you change"
	}
	return []Finding{f}
}

// divergedLogs returns one finding for all partitions in which Kafka has lost stored records.
func divergedLogs(k *catalog.Connector) []Finding {
	var places, flags []string
	exact := true
	for _, d := range k.OpenDivergences() {
		places = append(places, fmt.Sprintf("%s/%d from offset %d", d.Name, d.Partition, d.Next))
		flags = append(flags, fmt.Sprintf("--to %s:%d:%d", d.Name, d.Partition, d.Next))
		exact = exact && d.Exact
	}
	if len(places) == 0 {
		return nil
	}
	command := fmt.Sprintf("nyala connector seek %s %s", k.Name, strings.Join(flags, " "))
	remedy := "the table keeps the records that Kafka has lost. To read the new records at those offsets, run " + command
	if !exact {
		remedy = "the table keeps the records that Kafka has lost. The broker does not say where the logs diverge, so the offsets are " +
			"estimated from timestamps. To read the new records from there, run " + command + " --force"
	}
	return []Finding{{Cause: Cause{CauseLogDiverged, k.Name}, Code: codes.LogDiverged, Remedy: remedy,
		Text: fmt.Sprintf("connector %s has stopped, because a log was rewritten after an unclean leader election or a power failure: %s",
			k.Name, shorten(places))}}
}
