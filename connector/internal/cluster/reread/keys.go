package reread

// Finds a record that has a row, and would get another one.

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A check runs within a request, so it reads a few windows of records, spread over a few partitions.
const (
	sampleReads   = 16
	sampleWindows = 4
	windowRecords = 50
)

// findSecondKey rejects a reading if a sampled record would be stored beside the row that it has. If the sample
// cannot be examined, the settings decide.
func (c *Checker) findSecondKey(ctx context.Context, r Reading, reads []earlierRead) (*Rejection, error) {
	examined := 0
	for i, read := range reads {
		earlier := c.earlierSettings(r, read.by, read.mirrors)
		if len(earlier) == 0 {
			continue
		}

		no, err := c.examine(ctx, r, read, earlier)
		if err != nil {
			return c.presumeAny(r, reads[i:], err), err
		}
		examined++
		if no != nil || examined == sampleReads {
			return no, nil
		}
	}
	return nil, nil
}

// presumeAny calls Presume once for each connector of some reads, which may have thousands of partitions.
func (c *Checker) presumeAny(r Reading, reads []earlierRead, cause error) *Rejection {
	asked := map[string]bool{}
	for _, read := range reads {
		if asked[read.by.Name] {
			continue
		}
		asked[read.by.Name] = true
		if no := c.Presume(r, read.by, cause); no != nil {
			return no
		}
	}
	return nil
}

// examine compares the keys of a sample of one read under each of its earlier settings.
func (c *Checker) examine(ctx context.Context, r Reading, read earlierRead, earlier []catalog.FormerSettings) (*Rejection, error) {
	spread, err := sample(ctx, r.Logs, read.Log)
	if err != nil {
		return nil, err
	}

	// Settings that applied only briefly would be missed by a sample of the entire range.
	for _, former := range earlier {
		own, err := sample(ctx, r.Logs, read.partReadWith(former))
		if err != nil {
			return nil, err
		}
		if no, err := c.compareKeys(ctx, r, read, former, append(own, spread...)); no != nil || err != nil {
			return no, err
		}
	}
	return nil, nil
}

// partReadWith returns the offsets of a read that were first read with some settings. They are empty if that is
// unknown.
func (read earlierRead) partReadWith(former catalog.FormerSettings) ingest.Log {
	part := read.Log
	part.Range = offsets.Range{}
	for _, span := range former.Read {
		if span.Source(read.Source.Connector) == read.Source {
			part.Range = offsets.Range{First: max(span.First, read.First), Next: min(span.Next, read.Next)}
		}
	}
	return part
}

// earlierSettings lists the settings with which a connector may have given records other keys. With mirrors, it has
// read them from another topic.
func (c *Checker) earlierSettings(r Reading, by *catalog.Connector, mirrors bool) []catalog.FormerSettings {
	active := by.InForce()
	now := catalog.Micros(c.System.Now().UnixMicro())
	last := catalog.FormerSettings{Settings: active.Settings, Schema: active.Schema, Until: now}
	if n := len(by.Former); n > 0 {
		last.Since = by.Former[n-1].Until
	}
	list := append(slices.Clone(by.Former), last)

	// The key may have the topic's name, which a mirror changes.
	return slices.DeleteFunc(list, func(f catalog.FormerSettings) bool { return f.Settings == r.Settings && !mirrors })
}

// schemaOf returns the columns that some former settings filled. A rebuild has replaced the schemas from before it.
func (r *Reading) schemaOf(former catalog.FormerSettings) *schema.Schema {
	return r.Table.SchemaAt(max(former.Schema, r.Table.Rebuilt.Schema))
}

// sample reads windows of records from the start of a range to its end.
func sample(ctx context.Context, logs *ingest.Logs, in ingest.Log) (list []ingest.DeadLetter, _ error) {
	gap := max(0, in.Next-in.First-windowRecords) / (sampleWindows - 1)
	window := in
	for i := range int64(sampleWindows) {
		window.First = max(window.First, in.First+i*gap)
		records, err := logs.Records(ctx, window, windowRecords)
		if err != nil || len(records) == 0 {
			return list, err
		}
		list = append(list, records...)
		window.Range = offsets.Range{First: records[len(records)-1].Offset + 1, Next: in.Next}
	}
	return list, nil
}

// decoded is what some settings make of the sampled records.
type decoded struct {
	claims  []ingest.Claim // of the records that write a row
	records []int          // per claim: the position of its record
}

// trialHost is a connector's host with other settings.
type trialHost struct {
	ingest.Host
	versions *ingest.SettingsVersions
}

// SettingsVersions implements ingest.Host.
func (h trialHost) SettingsVersions() (*ingest.SettingsVersions, error) { return h.versions, nil }

// Mirrors implements ingest.Host. What the connector has recorded of its sources does not apply to a trial.
func (trialHost) Mirrors() ingest.Mirrors { return nil }

// decode converts records as if they came from a topic. Settings that no longer fit the table give no rows.
func (c *Checker) decode(ctx context.Context, r Reading, settings string, s *schema.Schema, records []ingest.DeadLetter, topic string,
) (out decoded, _ error) {
	versions := c.settingsOf(r.Table, settings, s)
	unfit := versions.Each[0].Unknown
	if unfit == nil {
		unfit = versions.Each[0].Settings.Check(s)
	}
	if unfit != nil {
		return out, nil
	}
	judge := ingest.NewJudge(ingest.Options{Table: r.Options.Table, Kafka: r.Options.Kafka, Router: r.Options.Router,
		Host: trialHost{Host: r.Options.Host, versions: versions}})

	for i, record := range records {
		record.Topic = topic
		v, err := judge.Row(ctx, &record)
		if err != nil {
			return out, err
		}
		if v.Row != nil && v.Op != batch.Delete {
			out.claims = append(out.claims, ingest.Claim{Op: v.Op, Row: v.Row})
			out.records = append(out.records, i)
		}
	}
	return out, nil
}

// settingsOf converts the text of some settings.
func (c *Checker) settingsOf(t *catalog.Table, settings string, s *schema.Schema) *ingest.SettingsVersions {
	versions := control.SettingsVersions(&catalog.Connector{Versions: []catalog.SettingsVersion{{Settings: settings}}}, t)
	versions.Each[0].Schema = s
	return versions
}

// compareKeys looks for a record whose former key has a row that the new settings would not replace.
func (c *Checker) compareKeys(ctx context.Context, r Reading, read earlierRead, former catalog.FormerSettings, records []ingest.DeadLetter,
) (*Rejection, error) {
	then, err := c.decode(ctx, r, former.Settings, r.schemaOf(former), records, read.topic)
	if err != nil {
		return nil, err
	}
	now, err := c.decode(ctx, r, r.Settings, r.Schema, records, read.Topic)
	if err != nil || len(then.claims) == 0 || len(now.claims) == 0 {
		return nil, err
	}

	router := &ingest.ClaimWriter{TableWriter: ingest.TableWriter{Router: r.Options.Router}}
	stored, err := c.Find(ctx, router, r.Options.Table, then.claims)
	if err != nil {
		return nil, err
	}
	replacing, err := c.Find(ctx, router, r.Options.Table, now.claims)
	if err != nil {
		return nil, err
	}
	newKeys := map[int][]Stored{} // by record; a key without a range is missing, and equals no stored one
	for _, k := range replacing {
		newKeys[now.records[k.Claim]] = append(newKeys[now.records[k.Claim]], k)
	}

	// After a rebuild, the time of a row does not say which settings wrote it. A record that has a row under its new
	// key is then left alone, because reading it again adds none.
	isRebuilt := r.Table.Rebuilt.At > former.Until
	until := max(former.Until, r.Table.Rebuilt.At)

	// A row that was written at another time belongs to another record, which other settings give that key. But no
	// record gets a key of another scale, so such a row has only been updated since.
	_, isRescaled := c.changedKeyColumn(r, former)
	slices.SortStableFunc(stored, func(a, b Stored) int { return a.Claim - b.Claim })
	for _, k := range stored {
		record := then.records[k.Claim]
		written := catalog.Micros(k.Written)
		isItsOwn := written >= former.Since && (written <= until || isRescaled)
		hasRow := k.Op != batch.Delete && k.Written != 0 && isItsOwn
		replacesIt := slices.ContainsFunc(newKeys[record], func(n Stored) bool {
			return bytes.Equal(n.Key, k.Key) || (isRebuilt && n.Written != 0)
		})
		if claim := slices.Index(now.records, record); hasRow && !replacesIt && claim >= 0 {
			return &Rejection{
				Reason: fmt.Sprintf("connector %s would store records of table %s twice: offset %d of %s/%d has the row (%s), and now "+
					"has the key (%s)", r.Connector, r.Table.Name, records[record].Offset, read.Topic, read.Source.Partition,
					keyText(r.Schema, then.claims[k.Claim]), keyText(r.Schema, now.claims[claim])),
				Remedy: "first remove the rows that have the former keys with nyala delete, or fill a new table from the topics"}, nil
		}
	}
	return nil, nil
}

// keyText returns the primary key of a claim's first row, such as "id = 7".
func keyText(s *schema.Schema, claim ingest.Claim) string {
	p, err := batch.ParseWrite(slices.Clone(claim.Row)) // a copy is aligned
	if err != nil {
		return "unknown"
	}
	var text []byte
	for _, position := range s.Key {
		column := &s.Columns[position]
		if values := p.Batch.Find(position, column.ID); values != nil {
			if len(text) > 0 {
				text = append(text, ", "...)
			}
			text = fmt.Appendf(text, "%s = %.80s", column.Name, column.AppendJSON(nil, values.Value(0)))
		}
	}
	return string(text)
}
