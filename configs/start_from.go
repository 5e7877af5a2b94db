package configs

// A connector's start_from.

import (
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/startoffsets"
)

// StartFrom is the starting position of a source that has no checkpoint. Unless it lists offsets, the commit
// of another program in the consumer group takes precedence.
type StartFrom struct {
	At   StartPosition
	Time time.Time // UTC; only with StartAtTime
	// Offsets is set only with StartAtOffsets, to a list such as "orders:0:6, orders:1:9". Other
	// partitions start at their first record.
	Offsets string
}

// StartPosition is the kind of a StartFrom.
type StartPosition string

// The starting positions. In the file, StartAtTime is written as an RFC 3339 time, and StartAtOffsets as a
// list of TOPIC:PARTITION:OFFSET.
const (
	StartEarliest  StartPosition = "earliest"
	StartLatest    StartPosition = "latest"
	StartAtTime    StartPosition = "time"
	StartAtOffsets StartPosition = "offsets"
)

// String returns the position as it is written in the file.
func (s StartFrom) String() string {
	switch s.At {
	case StartAtTime:
		return s.Time.UTC().Format(time.RFC3339Nano)
	case StartAtOffsets:
		return "[" + s.Offsets + "]"
	}
	return string(s.At)
}

// keySpec describes start_from, which is a single value or a list.
func (s *StartFrom) keySpec() keySpec {
	k := defaultKey("start_from", s, StartFrom{At: defaultStartPosition}, parseStartFrom)
	if s.At == StartAtOffsets {
		var texts []string
		for _, p := range startoffsets.Split(s.Offsets) {
			texts = append(texts, p.String())
		}
		k.yaml = flowList(texts)
	}

	readSingle := k.read
	k.read = func(in *section) {
		if n := in.Node("start_from"); n == nil || n.Kind != yamldoc.KindList {
			readSingle(in)
			return
		}
		found, _ := yamldoc.List(in.Section, "start_from", parseStartOffset)
		*s = StartFrom{At: StartAtOffsets, Offsets: startoffsets.Join(yamldoc.Values(found))}
	}
	return k
}

func parseStartFrom(v yamldoc.Value) (StartFrom, error) {
	if v.Text == string(StartEarliest) || v.Text == string(StartLatest) {
		return StartFrom{At: StartPosition(v.Text)}, nil
	}
	want := "earliest, latest, a time with its zone such as 2026-01-31T12:00:00Z, or a list of TOPIC:PARTITION:OFFSET"
	if at, err := parseTime(v, want); err == nil {
		return StartFrom{At: StartAtTime, Time: at}, nil
	}

	// A time without a zone, such as 2026-01-31T12:00:00, also has the form of a position.
	_, notTime := time.Parse("2006-01-02T15:04:05", v.Text)
	if position, ok := startoffsets.Parse(v.Text); ok && notTime != nil {
		return StartFrom{At: StartAtOffsets, Offsets: position.String()}, nil
	}
	return StartFrom{}, yamldoc.Got(v, want).WithHint(yamldoc.Suggest(v.Text, []string{string(StartEarliest), string(StartLatest)}))
}

func parseStartOffset(v yamldoc.Value) (startoffsets.Position, error) {
	p, ok := startoffsets.Parse(v.Text)
	if !ok {
		return p, yamldoc.Got(v, "TOPIC:PARTITION:OFFSET, such as orders:0:1500")
	}
	return p, nil
}

// checkStartOffsets rejects the offsets that would have no effect.
func (c *connectorSettings) checkStartOffsets() {
	report := func(format string, args ...any) {
		c.Report(c.Node("start_from").At, c.Object("start_from"), yamldoc.Problemf(format, args...))
	}
	list := startoffsets.Split(c.StartFrom.Offsets)
	if len(list) > 0 && c.creates {
		report("a connector with create_tables cannot start at offsets")
		return
	}

	listed := map[startoffsets.Position]bool{}
	for _, p := range list {
		if !c.Reads(p.Topic) {
			report("the connector does not read topic %q", p.Topic)
			return
		}
		p.Offset = 0
		if listed[p] {
			report("partition %d of topic %q is listed twice", p.Partition, p.Topic)
			return
		}
		listed[p] = true
	}
}
