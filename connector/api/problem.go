package api

// JSON types for the problems in a status.

// The severities, from best to worst.
const (
	SeverityOK       = "ok"       // the cluster is healthy
	SeverityDegraded = "degraded" // all tables can be read and written, but redundancy, ingestion or other work suffers
	SeverityDown     = "down"     // some table cannot be read or written
)

// Severities lists the severities. The index of each is its value in the metrics.
var Severities = []string{SeverityOK, SeverityDegraded, SeverityDown}

// Problem is one cause with its consequences. It is also a sentence of Status.Reasons or, if its
// severity is ok, of Status.Warnings.
type Problem struct {
	Cause    string   `json:"cause"` // a code for programs, such as no_quorum
	Severity string   `json:"severity"`
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"`  // absent if Text includes it
	Runbook  string   `json:"runbook,omitempty"` // a section of the manual, such as docs/operate/runbooks.md#a-lost-quorum
	Effects  []string `json:"effects,omitempty"` // what follows from it, and the same problem elsewhere
	Code     string   `json:"code,omitempty"`    // distinguishes some problems of one cause
	Subject  Subject  `json:"subject,omitzero"`
	Kafka    string   `json:"kafka,omitempty"` // the name of the Kafka cluster that it concerns, unless that is the default one
}

// Subject is what a problem is about.
type Subject struct {
	Kind string `json:"kind"` // node, connector, table or tablet
	Name string `json:"name"`
}

// String returns the problem's sentence.
func (p Problem) String() string {
	text := p.Text
	if p.Remedy != "" {
		text += "; " + p.Remedy
	}
	if p.Runbook != "" {
		text += " (" + p.Runbook + ")"
	}
	return text
}
