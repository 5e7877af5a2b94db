package seek

// Moves of a restored connector whose tablets are ahead of its checkpoints (catalog.Ahead).

import (
	"context"
	"net/http"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

// carry adds the tablets' positions in the copies to a command. It reports whether that covers all
// unfinished sources, and otherwise leaves the command as it is.
func (m *mirror) carry(ctx context.Context, c *catalog.Seek, unfinished []catalog.Span) (bool, error) {
	if !m.canCarry(unfinished) {
		return false, nil
	}
	var carried []catalog.Ahead
	var continued []catalog.Continued
	for _, span := range unfinished {
		start, found := m.found[partition{m.copyOf[span.Topic], span.Partition}]
		if !found || !slices.ContainsFunc(c.To, func(to catalog.Move) bool { return to.Position == start.Position }) {
			return false, nil
		}
		own, err := m.translate(ctx, span, start.Position)
		if err != nil {
			return false, web.Errorf(http.StatusServiceUnavailable, "kafka_unavailable", "nothing was changed: %v", err)
		}
		if len(own) == 0 || !m.keepsKeys(span, start.Next, own[len(own)-1]) {
			return false, nil
		}
		if m.use.Column() != "" {
			continued = append(continued, catalog.Continued{Position: own[len(own)-1].Position, First: start.Next, Of: span.Position})
		}
		carried = append(carried, own...)
	}
	if slices.ContainsFunc(carried, func(a catalog.Ahead) bool { return a.Letters }) {
		m.warnings = append(m.warnings, "bad records that arrived during the backup become dead letters again, with the offsets of the "+
			"copy: replay only those of the copy")
	}
	c.Carried, c.Continued = carried, continued
	return true, nil
}

// translate finds the positions of a source's tablets in its copy, in which start is the checkpoint. It
// returns nil unless it finds all of them.
func (m *mirror) translate(ctx context.Context, span catalog.Span, start catalog.Position) (found []catalog.Ahead, _ error) {
	wanted := slices.DeleteFunc(slices.Clone(m.connector.Ahead), func(a catalog.Ahead) bool { return a.Source("") != span.Source("") })
	if len(wanted) == 0 || wanted[len(wanted)-1].Next != span.Limit {
		return nil, nil
	}
	take := func(all offsets.Stretch, next int64) (more bool) {
		for len(wanted) > 0 && wanted[0].Records == all {
			wanted[0].Position = catalog.Position{Topic: start.Topic, Partition: start.Partition, Next: next}
			found, wanted = append(found, wanted[0]), wanted[1:]
		}
		return len(wanted) > 0 && wanted[0].Records.Records > all.Records
	}
	if take(offsets.Stretch{}, start.Next) {
		i := slices.IndexFunc(m.logs.Partitions, func(p ingest.Log) bool { return positionIn(p, start.Next) == start })
		if err := m.logs.Stretches(ctx, m.logs.Partitions[i], start.Next, take); err != nil {
			return nil, err
		}
	}
	if len(wanted) > 0 {
		return nil, nil
	}
	return found, nil
}

// keepsKeys reports whether the records in flight get the same keys from the copy, where they start at
// first and end at last. Otherwise they would reach other tablets than those that have them. A key of
// offsets can be kept if neither log has offsets without a record there, such as transaction markers.
func (m *mirror) keepsKeys(span catalog.Span, first int64, last catalog.Ahead) bool {
	if m.use.ByName && m.copyOf[span.Topic] != m.connector.Topic(span.Topic).Name {
		return false
	}
	if m.use.Column() == "" {
		return true
	}
	logs := m.catalog.Snapshot().GenerationsOf(m.connector.Name)
	_, until, _ := logs.At(span.Topic, span.Partition, span.Next)
	records := last.Records.Records
	return span.Limit <= until && span.Limit-span.Next == records && last.Next-first == records
}

// canCarry reports whether the new run would send the records in flight to the same tablets, and whether
// no other source has any.
func (m *mirror) canCarry(unfinished []catalog.Span) bool {
	k, active := m.connector, m.connector.InForce()
	var all []offsets.TopicID
	for _, p := range active.From {
		if !k.Topic(p.Topic).Deleted {
			all = append(all, p.Topic)
		}
	}
	oldest := k.OldestNeeded(m.catalog.Checkpoint)
	changed := slices.ContainsFunc(k.Versions, func(v catalog.SettingsVersion) bool {
		return v.Version >= oldest && (v.Settings != active.Settings || v.Schema != active.Schema)
	})
	truncates := slices.ContainsFunc(k.Truncations, func(t catalog.Truncation) bool {
		next, _ := m.catalog.Checkpoint(t.Source(k.Name))
		return next < t.Next
	})
	return !changed && !truncates && len(k.Unfinished(all, m.catalog.Checkpoint)) <= len(unfinished)
}
