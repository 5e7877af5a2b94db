package catalog

// The marks of checkpoints, which identify the log that each one belongs to.

import (
	"fmt"
	"slices"

	"nyala/offsets"
)

// RaiseMarks is RaiseCheckpoints with a mark for each checkpoint. An owner also uses it to record a new
// leader epoch before it sends records of that epoch. EpochsOf reads the result.
type RaiseMarks struct {
	Checkpoints []Checkpoint
	Marks       []offsets.Mark
}

// Kind implements Command.
func (RaiseMarks) Kind() Kind { return KindRaiseMarks }

func (cmd RaiseMarks) appendTo(b []byte) ([]byte, error) {
	if len(cmd.Marks) != len(cmd.Checkpoints) {
		return nil, fmt.Errorf("got %d marks, want %d", len(cmd.Marks), len(cmd.Checkpoints))
	}
	b, err := appendCheckpoints(b, cmd.Checkpoints)
	for i, m := range cmd.Marks {
		if !m.Valid() {
			return nil, fmt.Errorf("source %s: its mark is out of bounds", cmd.Checkpoints[i].Source)
		}
		b = m.AppendTo(b)
	}
	return b, err
}

func parseMarks(body []byte) (Command, error) {
	list, rest, err := parseCheckpoints(body)
	if err != nil {
		return nil, err
	}
	cmd := RaiseMarks{list, make([]offsets.Mark, len(list))}
	for i := range cmd.Marks {
		if cmd.Marks[i], rest, err = offsets.ParseMark(rest); err != nil {
			return nil, err
		}
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes after the last mark", len(rest))
	}
	return cmd, nil
}

// apply returns two values for each checkpoint: its epoch plus one, or 0 if it has none, and the first
// offset of that epoch.
func (cmd RaiseMarks) apply(c *change) Result {
	list, r := c.liveCheckpoints(cmd.Checkpoints)
	if r.Err() != nil {
		return r
	}
	for i, p := range list {
		if !c.view().IsForgotten(p.Source) {
			c.checkpoints.RaiseMarked(p.Source, p.Next, cmd.Marks[i])
		}
		if epoch := c.checkpoints.Mark(p.Source).Epoch; epoch.Known {
			r.Values = append(r.Values, int64(epoch.Number)+1, epoch.First)
		} else {
			r.Values = append(r.Values, 0, 0)
		}
	}
	return r
}

// EpochsOf returns the epochs that the sources of a RaiseMarks have after it, in the command's order.
func EpochsOf(r Result) []offsets.Epoch {
	epochs := make([]offsets.Epoch, len(r.Values)/2)
	for i := range epochs {
		if number := r.Values[2*i]; number > 0 {
			epochs[i] = offsets.Epoch{Known: true, Number: int32(number - 1), First: r.Values[2*i+1]}
		}
	}
	return epochs
}

// Mark returns a source's checkpoint with its mark. Like Checkpoint, the result may be stale.
func (c *Catalog) Mark(s offsets.Source) (next int64, mark offsets.Mark, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, ok = c.mu.checkpoints.Get(s)
	return next, c.mu.checkpoints.Mark(s), ok
}

// mark prints the mark of a source, unless it is empty.
func (p *printer) mark(s offsets.Source, m offsets.Mark) {
	if m.Epoch.Known {
		p.line("%s: leader epoch %d from offset %d", s, m.Epoch.Number, m.Epoch.First)
	}
	if both := m.Tail.Both(); both.Records > 0 {
		p.line("%s: the last %d records, up to offset %d, have the hash %016x", s, both.Records, m.Tail.Last, both.Hash)
	}
}

// positions prints what identifies a connector's positions, besides the marks.
func (p *printer) positions(k *Connector) {
	if k.Kafka != "" {
		p.line("%s\treads the Kafka cluster %q", k.Name, k.Kafka)
	}
	for _, d := range k.Diverged {
		p.line("%s\tthe log of %s diverges at %d, exact %t", k.Name, d.source(k.Name), d.Next, d.Exact)
	}
	for _, l := range k.Lagging {
		p.line("%s\t%s lacked the stored records up to the time %d", k.Name, l.source(k.Name), l.Tail.Until())
	}
	for _, a := range slices.Concat(k.Ahead, k.Carried) {
		p.line("%s\ttablets %v have %s below %d", k.Name, a.Tablets, a.source(k.Name), a.Next)
	}
}
