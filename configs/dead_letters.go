package configs

// Parsing and printing of the dead_letters section.

import (
	"strings"
	"time"

	"nyala/configs/internal/yamldoc"
)

// DeadLetters holds the settings of nyala.dead_letters. They must be equal on all nodes.
type DeadLetters struct {
	Retain time.Duration // the age at which a dead letter is deleted; 0 means forever
}

func (r *reader) readDeadLetters(top *section) (d DeadLetters) {
	if n := top.Node("dead_letters"); n != nil {
		d.Retain = yamldoc.Optional(r.section(n, "dead_letters", "dead_letters", top.At).Section, "retain", 0,
			parseDeadLetterRetention).Value
	}
	return d
}

// parseDeadLetterRetention has a minimum of an hour, which also catches 3m for three months.
func parseDeadLetterRetention(v yamldoc.Value) (time.Duration, error) {
	if strings.EqualFold(v.Text, "forever") || strings.EqualFold(v.Text, "never") {
		return 0, nil
	}
	return parseDurationFrom(time.Hour)(v)
}

func (p *printer) deadLetters(d DeadLetters) {
	if d.Retain > 0 {
		p.line(0, "dead_letters: "+flowMapping("retain", formatDuration(d.Retain)))
	}
}
