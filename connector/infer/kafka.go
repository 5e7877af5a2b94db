package infer

// Proposals for a topic in one of kafka_clusters.

import (
	"strings"

	"nyala/configs"
)

// WithKafka makes each connector of a proposal read the Kafka cluster with a name.
func WithKafka(sections, name string) string {
	var out strings.Builder
	inConnectors := false
	for line := range strings.Lines(sections) {
		out.WriteString(line)
		if !strings.HasPrefix(line, " ") && strings.HasSuffix(line, ":\n") {
			inConnectors = line == "connectors:\n"
		}
		if inConnectors && strings.HasPrefix(line, "  - name: ") {
			out.WriteString("    kafka: " + configs.Written(name) + "\n")
		}
	}
	return out.String()
}
