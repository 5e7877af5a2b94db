package command

// The nyala offsets command.

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"nyala/connector/api"
)

func (p *program) offsetsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "offsets",
		Short: "Show the progress of each Kafka partition",
		Long: `Shows the progress of each Kafka partition:

  CHECKPOINT  every record before it is in its table, nyala.dead_letters or nyala.gaps;
              a restart resumes here
  WATERMARK   like the checkpoint, but not saved yet
  POSITION    the next offset to read from Kafka
  END         the next offset that will be produced
  LAG         the distance from the watermark to the end`,
		Args: arguments(),
	}
	return showing(p, c, "/api/v1/offsets", "print JSON", p.printOffsets)
}

func (p *program) printOffsets(offsets []api.Offset) error {
	if len(offsets) == 0 {
		fmt.Fprintln(p.stderr, "no partition has a checkpoint yet: see nyala status for the state of the connectors")
		return nil
	}
	g := newGrid("CONNECTOR", "TOPIC", ">PARTITION", ">CHECKPOINT", ">WATERMARK", ">POSITION", ">END", ">LAG", "NODE", "STATE", "")
	for _, o := range offsets {
		topic, position, end, lag := cmp.Or(o.Topic, o.TopicID), any(o.Position), any(o.End), any(max(0, o.End-o.Watermark))
		if o.Node == "" && (o.State != api.ConnectorSuspended || o.End < 0) { // unassigned: do not print unknown values as zero
			position, end, lag = "-", "-", "-"
		} else if o.LagUnknown {
			end, lag = "-", "-"
		}
		g.add(o.Connector, topic, o.Partition, o.Checkpoint, o.Watermark, position, end, lag, dash(o.Node), dash(o.State), o.Reason)
	}
	return g.write(p.stdout)
}
