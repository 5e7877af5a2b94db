package rebuild

// Plan, and the sources of the new table's columns.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/trial"
	"nyala/connector/internal/job/rescued"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Planner checks the rebuilds that definitions request.
type Planner struct {
	Kafkas trial.Kafkas
}

// Check is Plan.Check for a command and the definition that it stores.
func (o Planner) Check(ctx context.Context, c *catalog.BeginRebuild, next *configs.Config,
	view *catalog.Snapshot) (notes []string, no []configs.Rejection) {
	p := Plan{Command: c, Before: map[string]string{}, Topics: map[string][]string{}, Samplers: map[string]trial.Sampler{}}
	p.Table, _ = view.TableByID(c.Old)
	p.Pending = rescued.Pending(p.Table, view.ConnectorsOf(p.Table.Name))
	p.Outdated = slices.ContainsFunc(view.ConnectorsOf(p.Table.Name), rescued.MayBeOutdated)
	for _, k := range next.Connectors {
		known, ok := view.Connector(k.Name)
		if !ok || known.Table != c.Spec.Name || k.Table != c.Spec.Name {
			continue
		}
		p.Before[k.Name], p.Topics[k.Name] = rescued.NewestSettings(known), k.Topics
		if k.TopicsRegex != "" {
			p.Topics[k.Name] = known.Topics
		}
		p.Samplers[k.Name] = o.Kafkas.SamplerOf(k)
	}
	return p.Check(ctx)
}

// Plan is a rebuild before it begins.
type Plan struct {
	Table    *catalog.Table
	Command  *catalog.BeginRebuild    // Check completes its schema, and sets its sources
	Before   map[string]string        // by connector: its settings so far; a new connector has none
	Topics   map[string][]string      // by connector: the topics that it has read
	Pending  map[schema.ColumnID]bool // see rescued.Pending
	Outdated bool                     // see rescued.MayBeOutdated
	Samplers map[string]trial.Sampler // by connector, because each may read another Kafka cluster

	notes []string
	no    []configs.Rejection
}

// Check rejects the plan unless a copied row equals the row that the new definition would make from
// the same record. The notes name what it had to assume.
func (p *Plan) Check(ctx context.Context) (notes []string, no []configs.Rejection) {
	p.mapColumns()
	p.checkCells()
	p.checkMerges()
	p.checkColumnRules()
	if p.no != nil {
		return nil, p.no
	}
	var feeds []*feed
	for _, name := range slices.Sorted(maps.Keys(p.Command.Settings)) {
		feeds = append(feeds, p.newFeed(name))
	}
	if feeds == nil {
		feeds = []*feed{p.newFeed("")}
	}
	for _, f := range feeds {
		if p.no == nil {
			f.check(feeds[0])
		}
	}
	if p.no == nil {
		p.planMoves(ctx, feeds)
	}
	for _, f := range feeds {
		if p.no == nil && len(f.doubts) > 0 {
			f.compare(ctx)
		}
	}
	old, to := p.Table.Newest(), p.Command.Spec.Schema
	c := newConverter(old, p.Command)
	if c.collides {
		p.note("of the rows that get the same key, only one with the highest %s is kept", to.VersionColumnName())
		p.note("if rows do get the same key, all rows are copied a second time before the swap, and all writes wait for that")
	}
	if i := to.WriteTimeColumn(); i >= 0 && old.WriteTimeColumn() >= 0 {
		p.note("the rows keep their write time in column %s, so incremental readers do not see what the rebuild changes: "+
			"let them read the entire table again", to.Columns[i].Name)
	}
	if old.VersionColumn() >= 0 && to.VersionColumn() >= 0 {
		p.noteForgottenDeletes(c.keepsMarkers(old, to))
	}
	return p.notes, p.no
}

// noteForgottenDeletes names the deletes that keep lower versions out of the old table only. A direct delete
// without a version leaves no marker to copy.
func (p *Plan) noteForgottenDeletes(keepsMarkers bool) {
	switch {
	case !keepsMarkers:
		p.note("recent deletes no longer keep lower versions out, because they have only the old key and version")
	case p.Table.HasDirectWrites() && len(p.Command.Settings) > 0:
		p.note("a late record can bring back a row that nyala delete, or a direct delete without a version, has removed; " +
			"let late records arrive before the rebuild")
	}
}

func (p *Plan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// reject adds a rejection at a path within the table's definition.
func (p *Plan) reject(path []string, hint, format string, args ...any) {
	p.no = append(p.no, configs.Rejection{Path: append([]string{"tables", p.Table.Name}, path...), Hint: hint,
		Message: "table " + p.Table.Name + ": " + fmt.Sprintf(format, args...)})
}

// mapColumns completes the new table's schema, and finds the source of each column. The version and
// all ids are above the old table's, so that Iceberg readers see a valid schema evolution.
func (p *Plan) mapColumns() {
	c, t := p.Command, p.Table
	old, s, former := t.Altered(c.Spec).Newest(), *c.Spec.Schema, c.Spec.Former()
	s.Version, s.Columns = t.Newest().Version+1, schema.Clone(s.Columns)
	for _, d := range old.Dropped { // their fields stay ignored, but no version of the new table has them
		s.Dropped = append(s.Dropped, schema.Former{Column: d.Column, Until: 1})
	}
	for _, column := range old.Columns {
		switch {
		case s.Position(column.Name) >= 0, slices.Contains(former.Dropped, column.Name):
		case column.Field != "":
			column.Cell = cmp.Or(column.Cell, column.Name)
			if s.CellVersionsColumn() < 0 {
				column.Cell = ""
			}
			s.Columns = append(s.Columns, asDefined(column))
		default:
			p.reject([]string{"columns"}, "add it, or use dropped_columns or renamed_from", "column %s is missing", column.Name)
		}
	}
	for i := range s.Columns {
		column, source, was := &s.Columns[i], catalog.ColumnSource{}, &schema.Column{}
		if at, path := old.Position(column.Name), []string{"columns", column.Name}; at >= 0 {
			source.Column, was = old.Columns[at].ID, &old.Columns[at]
			inherit(column, was)
		} else if from := former.RenamedFrom[column.Name]; from != "" {
			p.reject(path, "nyala table describe lists the columns", "there is no column %s to rename to %s", from, column.Name)
		} else if !column.Nullable && column.Default == nil && !column.IsWriteTime {
			p.reject(path, "add nullable: true, or a default", "existing rows have no value for the new column %s", column.Name)
		}
		p.inheritFields(column, was, column.Name, former)
		c.Sources = append(c.Sources, source)
	}
	s.Columns, _ = schema.Numbered(s.Columns, old.LastID())
	for c := range schema.Walk(s.Columns) {
		if c.Earlier != nil {
			c.Earlier.ID = c.ID
		}
	}
	if by := c.Spec.ExpiryColumn(); by != nil {
		c.Spec.Expire.Column = s.Columns[s.Position(by.Name)].ID
	}
	c.Spec.Schema = &s
}

// checkCells rejects the changes after which the copied cell versions would describe other values.
func (p *Plan) checkCells() {
	old, to := p.Table.Newest(), p.Command.Spec.Schema
	if old.CellVersionsColumn() < 0 || to.CellVersionsColumn() < 0 {
		return
	}
	for i, c := range to.Columns {
		was := cmp.Or(old.ByID(p.Command.Sources[i].Column), &schema.Column{Cell: c.Cell})
		isQualifier := slices.Contains(to.QualifierColumns(), i)
		if isQualifier != slices.Contains(old.QualifierColumns(), old.PositionOf(was.ID)) || isQualifier && !c.Type.Holds(was.Type) {
			p.reject([]string{"columns", c.Name}, "keep qualifier_columns and their types, or remove cell_versions too",
				"column %s would no longer match the stored deletes of HBase's rows", c.Name)
		}
		if was.Cell != c.Cell || was.IsVersion != c.IsVersion || was.IsCellVersions != c.IsCellVersions ||
			c.IsVersion && was.Type != c.Type {
			p.reject([]string{"columns", c.Name}, "keep the cells, the version column and its type, or fill a new table",
				"column %s would no longer match the stored cell versions", c.Name)
		}
	}
}

// inherit gives a column what records did to its source. A definition may list a column that evolve
// widened with either type, before and after the rebuild.
func inherit(c, source *schema.Column) {
	c.Field = source.Field
	if declared := source.Declared(); declared != source.Type && source.Type.Holds(c.Type) && c.Type.Holds(declared) {
		narrow := schema.Former{Column: *c, Until: 1, Evolved: true}
		narrow.Type = declared
		c.Type, c.Default, c.Earlier = source.Type, source.Default, &narrow
	}
}

// keepOptional marks the last columns as added, if they were, because a line of CSV may omit those.
func (p *Plan) keepOptional() {
	old, s := p.Table.Newest(), p.Command.Spec.Schema
	for i := range slices.Backward(s.Columns) {
		c, at := &s.Columns[i], old.PositionOf(p.Command.Sources[i].Column)
		original := at >= 0 && old.Columns[at].Since == 0
		required := !c.Nullable && c.Default == nil
		if original || required || c.IsVersion || c.IsCellVersions || slices.Contains(s.Key, i) {
			return
		}
		c.Since = 1
	}
}

var unitNanos = map[decode.Unit]int64{decode.Seconds: 1e9, decode.Milliseconds: 1e6, decode.Microseconds: 1e3, decode.Nanoseconds: 1}
