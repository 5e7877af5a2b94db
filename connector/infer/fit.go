package infer

// Inference of a table for a given connector, which creates it without a review.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// ErrNoValues is returned by TableFor if a topic has nothing to infer from yet.
var ErrNoValues = errors.New("it has no records with a value yet")

// TableFor returns an element of the tables section for one target of a topic and k, a connector
// with create_tables. Its errors quote no values, because the status shows them.
func TableFor(ctx context.Context, s *ingest.Sample, schemas *registry.Client, k configs.Connector, target Target) (string, error) {
	if !slices.ContainsFunc(s.Records, func(r decode.Record) bool { return r.Value != nil }) {
		return "", ErrNoValues
	}
	in := &inference{Sample: s, registry: schemas, given: &k, target: target}
	d, err := in.draft(ctx)
	if errors.Is(err, errUnreadable) || (in.hbaseDraft() != nil) != (recordformat.Of(k.Format).Cells) {
		return "", fmt.Errorf("%w as %s", errUnreadable, k.Format)
	} else if err != nil {
		return "", err
	}
	if err = cmp.Or(in.fitHBase(d), in.fitKey(d)); err == nil {
		err = in.fitColumns(ctx, d)
	}
	if err != nil {
		return "", err
	}
	var p page
	d.table(&p, configs.Written(cmp.Or(d.name, configs.TableOfTopic(s.Topic))))
	p.line("    created_from: "+configs.Written(s.Topic), "")
	if d.name != "" {
		p.line("    created_as: "+configs.Written(d.name), "")
	}
	_, connectors, _ := strings.Cut((&configs.Config{Creators: []configs.Connector{k}}).StoredDefinition(), "\n") // after tables: []
	c, err := configs.ParseStoredDefinition(p.String() + connectors)
	if err != nil {
		return "", err
	}
	c.Cluster.Replicas = 1
	v, err := firstSettings(c)
	if err != nil {
		return "", err
	}
	t, err := ingest.Try(ctx, v, schemas, in.Records, nil)
	if err == nil && 2*len(t.Refused) > len(in.Records) {
		err = fmt.Errorf("the connector's settings would reject %d of its last %d records", len(t.Refused), len(in.Records))
	}
	return strings.TrimPrefix(p.String(), "tables:\n"), err
}

// decodeAsGiven makes the connector of a trial decode like the given one, but without its transforms.
func (in *inference) decodeAsGiven(trial *configs.Connector) {
	if in.given == nil {
		return
	}
	k := *in.given
	k.Name, k.Table, k.Fields, k.Add, k.Rows = trial.Name, trial.Table, trial.Fields, trial.Add, trial.Rows
	k.Write, k.OnUnknownField, k.Rescue, k.Nested = trial.Write, trial.OnUnknownField, trial.Rescue, trial.Nested
	k.KeyFormat, k.TimeZone = cmp.Or(k.KeyFormat, trial.KeyFormat), cmp.Or(k.TimeZone, trial.TimeZone)
	k.Transforms = configs.Transforms{CloudEvents: k.CloudEvents}
	*trial = k
}

// addedAs returns the column that the given connector fills from a part of the record, or "".
func (in *inference) addedAs(from string) string {
	if i := slices.IndexFunc(in.given.Add, func(a configs.Add) bool { return a.String() == from }); i >= 0 {
		return in.given.Add[i].Column
	}
	return ""
}

// fitKey accepts the source's key. Otherwise the key is the position, if the connector asks for that
// by adding it.
func (in *inference) fitKey(d *draft) error {
	if d.keyCertain && in.given.Write != configs.WriteInsert {
		return nil
	} else if d.keyCertain {
		d.addPosition()
	}
	position := []configs.AddFrom{configs.AddPartition, configs.AddOffset, configs.AddIndex}
	d.key = slices.DeleteFunc(d.key, func(c *column) bool { return !slices.Contains(position, configs.AddFrom(c.add)) })
	if in.given.Write == configs.WriteChanges || len(d.key) < 2 ||
		slices.ContainsFunc(d.key, func(c *column) bool { return in.addedAs(c.add) == "" }) {
		return errors.New("its primary key would be a guess")
	}
	if in.addedAs(string(configs.AddTimestamp)) == "" {
		d.every = ""
	} else if d.every != "" {
		d.key = append([]*column{d.added(configs.AddTimestamp, schema.Timestamp)}, d.key...)
	}
	return nil
}

// fitColumns turns the draft's columns into those that the given connector fills.
func (in *inference) fitColumns(ctx context.Context, d *draft) error {
	k := in.given
	if d.rows != k.Rows {
		return fmt.Errorf("it needs rows: %q", d.rows)
	}
	ignores := k.OnUnknownField == configs.UnknownFieldIgnore && k.Rescue == ""
	if ignores && len(d.leftOut) > 0 {
		return errors.New("a field has no type yet, and the connector would ignore it without on_unknown_field: evolve")
	}
	named, err := in.namedColumns(ctx, d)
	if err != nil {
		return err
	}
	d.rescue = nil
	var columns []*column
	for _, c := range d.all() {
		path, isKey := cmp.Or(c.path, c.Field, c.Name), slices.Contains(d.key, c)
		if !isKey && !in.keeps(&c.Column, cmp.Or(decode.JoinPath([]string{c.Cell}), path)) {
			continue
		}
		// A schema's type takes all future values.
		if f := c.from; f != nil && c.Type.Kind == schema.Timestamp && f.origin == declared {
			c.Type = f.kind
		}
		if d.localTimes && k.TimeZone == "" && c.from != nil && c.Type.Kind == schema.Timestamp {
			return fmt.Errorf("its column %s needs the connector's time_zone", c.Name)
		}
		i := slices.IndexFunc(named, func(o *column) bool {
			return o.add == c.add && (c.add != "" || cmp.Or(o.path, o.Field) == path)
		})
		switch taken := slices.ContainsFunc(named, func(o *column) bool { return strings.EqualFold(o.Name, c.Name) }); {
		case i >= 0:
			c.Name = named[i].Name
			if named[i].unit != "" {
				c.Type = named[i].Type
			}
			named[i] = c
		case c.add == "" && path == c.Name && !taken:
		case isKey && c.add != "":
			return fmt.Errorf("its key needs add: {%s: %s}", c.Name, c.add)
		case isKey, ignores && c.add+c.path == "", !taken && slices.Contains(k.HashColumns, c.Name):
			return fmt.Errorf("it needs fields: {%s: %s}", c.Name, path)
		default: // evolve or rescue takes it
			continue
		}
		columns = append(columns, c)
	}
	d.columns = append(columns, slices.DeleteFunc(named, func(c *column) bool { return slices.Contains(columns, c) })...)
	for _, name := range k.HashColumns { // one that the topic lacks is hashed if it appears later
		i := slices.IndexFunc(d.columns, func(c *column) bool { return c.Name == name })
		if i < 0 {
			i, d.columns = len(d.columns), append(d.columns, &column{Column: schema.Column{Name: name}})
		}
		d.columns[i].Type, d.columns[i].Fields = stringType, nil
	}
	for _, c := range d.columns {
		c.add = "" // draft.all would repeat it
	}
	return nil
}

// keeps reports whether drop_fields leaves anything of a column, and removes the dropped and hashed
// fields inside.
func (in *inference) keeps(c *schema.Column, path string) bool {
	if slices.ContainsFunc(in.given.DropFields, func(drop string) bool { return strings.HasPrefix(path+".", drop+".") }) {
		return false
	}
	var kept []schema.Column
	for _, f := range c.Fields {
		inner := path
		if c.Type.Kind == schema.Struct {
			inner += "." + decode.JoinPath([]string{cmp.Or(f.Source, f.Name)})
		}
		isHashed := func(k configs.Field) bool { return k.Path == inner && slices.Contains(in.given.HashColumns, k.Column) }
		if in.keeps(&f, inner) && !slices.ContainsFunc(in.given.Fields, isHashed) {
			kept = append(kept, f)
		}
	}
	empty := c.Fields != nil && kept == nil
	c.Fields = kept
	return !empty
}

var addedKinds = map[configs.AddFrom]schema.Kind{
	configs.AddPartition: schema.Int32, configs.AddOffset: schema.Int64, configs.AddIndex: schema.Int32,
	configs.AddTimestamp: schema.Timestamp, configs.AddTime: schema.Timestamp,
}

// namedColumns returns the columns for which the given connector states a source.
func (in *inference) namedColumns(ctx context.Context, d *draft) (named []*column, _ error) {
	k := in.given
	add := func(name string, t schema.Type) *column {
		named = append(named, &column{Column: schema.Column{Name: name, Type: t}})
		return named[len(named)-1]
	}
	for _, f := range k.Fields {
		probe := d.clone()
		c := &column{Column: schema.Column{Name: probe.names.For(f.Column), Type: jsonType, Field: f.Path}, from: &field{name: f.Column}}
		probe.columns, probe.rescue, probe.every, probe.changes, probe.history = []*column{c}, nil, "", false, true
		probe.addPosition()
		t, err := in.try(ctx, probe, in.Records, nil)
		if err != nil {
			return nil, err
		}
		for row := range t.Rows.Rows {
			if v := t.Rows.Columns[0].Value(row); !v.Null && len(v.Bytes) > 0 {
				c.from.add(v.Bytes)
			}
		}
		if unit, err := decode.ParseUnit(string(k.TimestampUnit)); err == nil { // also for the time of a change event
			probe.typing.Units = []decode.Unit{unit}
		}
		probe.guess(c, f.Column)
		own := add(f.Column, cmp.Or(c.Type, stringType))
		own.Field = f.Path
		if f.Unit != "" || f.Zone != "" {
			own.Type, own.unit = schema.Type{Kind: schema.Timestamp}, cmp.Or(f.Unit, k.TimestampUnit)
		}
	}
	for _, a := range k.Add {
		add(a.Column, schema.Type{Kind: cmp.Or(addedKinds[a.From], schema.String)}).add = a.String()
	}
	for _, c := range k.Constants {
		add(c.Column, stringType)
	}
	if k.Rescue != "" {
		add(k.Rescue, jsonType)
	}
	return named, nil
}
