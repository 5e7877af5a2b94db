package erase

// Which rows, dead letters and replayed rows a request selects.

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest/transform"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/where"
)

// request is a user's request, with what another node needs to select the same rows.
type request struct {
	api.DeleteRequest
	Table    string
	Now      int64    // for relative times
	Replayed [][]byte // the sorted keys of the dead letters whose replayed rows match
	OfKeys   [][]byte // likewise, of those that have the key of a row that is purged by value
	Hashed   bool     // Where has the hashes of its values
}

// selection describes the rows of one table that are deleted.
type selection struct {
	table *catalog.Table
	plan  *query.Plan                        // its columns include the key
	test  func(b *batch.Batch, row int) bool // applies after the plan's conditions; nil accepts all
	// requested has the request's conditions, and fits selects a row by its values. plan and test may
	// read more rows to find rescued values, and those that lack a promoted column.
	requested *query.Plan
	fits      func([]schema.Value) bool
	before    int64        // unless 0, rows that were written after this time stay
	expired   store.Cutoff // what the tablet tests again when it deletes a row; zero except for an expiry
	recurring bool         // see store.ScanOptions
}

// selections are those of a request. Any of them may be nil.
type selections struct {
	rows, letters, replays *selection
	search                 search   // for the texts of Contains; nil if there are none
	matcher                *matcher // in the purge of a table
}

var letterSchema, replaySchema = schema.DeadLetters(), schema.Replays()

// all returns the selection without its test.
func (s *selection) all() *selection { return &selection{table: s.table, plan: s.plan} }

// bind checks a request, and resolves it against the catalog. The selections work until ctx is done.
func (r *run) bind(ctx context.Context, view *catalog.Snapshot) (s selections, err error) {
	q := r.request
	ofLetters := q.Table == schema.DeadLettersTable
	switch blank := func(text string) bool { return strings.TrimSpace(text) == "" }; {
	case strings.HasPrefix(q.Table, "nyala.") && !ofLetters:
		return s, web.BadRequest("%s is a system table: only dead letters can be deleted", q.Table)
	case slices.ContainsFunc(q.Where, blank) || slices.ContainsFunc(q.Contains, blank):
		return s, web.BadRequest("got an empty condition or text, which would match everything")
	case len(q.Where) == 0 && (!ofLetters || len(q.Contains) == 0):
		return s, web.BadRequest("a delete needs a condition, such as user_id = 42")
	case len(q.Contains) > 0 && !ofLetters && !q.Purge:
		return s, web.BadRequest("contains selects dead letters, which only a purge of table %s deletes", q.Table)
	}
	if err := q.checkConditions(view); err != nil {
		return s, err
	}
	for _, text := range q.Contains {
		s.search = anyOf(s.search, searchText([]byte(text)))
	}
	if ofLetters {
		var test func(*batch.Batch, int) bool
		if s.search != nil || q.DryRun { // which lists them, and needs their columns
			test = func(b *batch.Batch, row int) bool { return s.search == nil || s.search(letterRecord(b, row)) }
		}
		s.letters, err = q.selectFrom(view, q.Table, q.Where, test)
		return s, err
	}
	if err := r.addHashes(view); err != nil {
		return s, err
	}
	if s.rows, err = r.selectRows(view, q.Table, s.search); err != nil || !q.Purge {
		return s, err
	}
	err = r.bindSystemTables(ctx, view, &s)
	return s, err
}

// checkConditions rejects the conditions that could delete other rows than the user means. It leaves
// other errors to selectFrom.
func (q *request) checkConditions(view *catalog.Snapshot) error {
	t, ok := view.Table(q.Table)
	if !ok {
		return nil
	}
	plan, err := query.Bind(q.Table, t.Schema, query.Request{Where: q.Where, Count: true})
	if err != nil {
		return nil
	}
	writeTime := plan.Tests(func(c *schema.Column) bool { return c.IsWriteTime })
	switch {
	case plan.Doubt() != nil:
		return web.BadRequest("%v", plan.Doubt())
	case q.Purge && writeTime != nil:
		return web.BadRequest("a purge cannot test column %s, because dead letters have no write time: "+
			"test the values that it should erase, or only delete the rows", writeTime.Name)
	}
	return nil
}

// bindSystemTables selects what the connectors of a purged table have left in the system tables.
func (r *run) bindSystemTables(ctx context.Context, view *catalog.Snapshot, s *selections) (err error) {
	m := r.newMatcher(ctx, r.request, view, s.rows, s.search)
	s.matcher = m
	deletes := func(b *batch.Batch, row int) bool { return m.find(b, row).deletes() }
	s.letters, err = r.selectFrom(view, schema.DeadLettersTable, nil, deletes)
	if err != nil {
		return err
	}
	s.replays, err = r.selectFrom(view, schema.ReplaysTable, []string{"row is not null"}, func(b *batch.Batch, row int) bool {
		matches, _ := m.findClaim(b, row)
		return matches
	})
	return err
}

// addHashes rewrites the conditions on hashed columns, once.
func (r *run) addHashes(view *catalog.Snapshot) error {
	t, ok := view.Table(r.Table)
	if !ok || r.Hashed {
		return nil
	}
	h := hashingOf(view, t)
	conditions, err := h.rewrite(r.Where)
	if err != nil {
		return web.BadRequest("%v", err)
	}
	if err := r.checkRemovedPaths(view, t, h); err != nil {
		return err
	}
	r.Where, r.Hashed = conditions, true
	if len(h.used) > 0 {
		r.outOfReach("values of the hashed column %s under a secret that the catalog no longer has (it has %d), or that only a pattern "+
			"or range would match: pass their hashes", h.used[0], len(h.secrets))
	}
	return nil
}

// checkRemovedPaths handles the conditions on a field that a connector removes from its column, because it
// drops or hashes it. They can match only the rows from before that setting.
func (r *run) checkRemovedPaths(view *catalog.Snapshot, t *catalog.Table, h *hashing) error {
	plan, err := query.Bind(r.Table, t.Schema, query.Request{Where: r.Where, Count: true})
	if err != nil {
		return nil // selectFrom reports it
	}
	var dropped *where.Path
	for _, s := range settingsOf(view, t) {
		if path := s.Transforms.HashedPath(s.Options, t.Schema, plan.Condition()); path != nil && len(h.used) == 0 && len(h.active) > 0 {
			return web.BadRequest("%s is hashed, so rows have only its hash, in another column: "+
				"add a test of that column with or (the hashed columns are %s)", path.Name, strings.Join(h.active, ", "))
		}
		dropped = cmp.Or(dropped, transform.DroppedPath(s.Options, t.Schema, plan.Condition()))
	}
	if dropped != nil {
		r.outOfReach("rows from which a connector has dropped %s: select them by another column", dropped.Name)
	}
	return nil
}

// selectFrom reads all columns if there is a test, and otherwise the key and a version that is a time.
func (q *request) selectFrom(view *catalog.Snapshot, table string, conditions []string,
	test func(*batch.Batch, int) bool) (*selection, error) {
	t, ok := view.Table(table)
	if !ok {
		return nil, web.NoTable(table)
	}
	read := query.Request{Where: conditions, Now: q.Now}
	for i := 0; test == nil && i < len(t.Schema.Key); i++ {
		read.Columns = append(read.Columns, t.Schema.Columns[t.Schema.Key[i]].Name)
	}
	if c := timeVersion(t.Schema); c != nil && test == nil {
		read.Columns = append(read.Columns, c.Name)
	}
	plan, err := query.Bind(table, t.Schema, read)
	if err != nil {
		return nil, web.BadRequest("%v", err)
	}
	fits := func(row []schema.Value) bool { return plan.Condition().Fits(plan.Schema, row) }
	return &selection{table: t, plan: plan, test: test, requested: plan, fits: fits}, nil
}

// of returns the selection of a table, or nil.
func (s selections) of(table string) *selection {
	for _, one := range []*selection{s.rows, s.letters, s.replays} {
		if one != nil && one.table.Name == table {
			return one
		}
	}
	return nil
}

// replayMatches evaluates a selection on the row of a replayed dead letter. known is false if
// the row has the columns from before a rebuild, or a dropped one in place of the condition's.
func replayMatches(of *selection, entry []byte) (matches, known bool) {
	s := of.requested.Schema
	w, err := parseClaim(entry)
	if err != nil || w.Batch.Column(s.Columns[s.Key[0]].ID) == nil {
		return false, false
	}
	b := rowset.Fill(&w.Batch, s.Columns)
	for row := range b.Rows {
		matches = matches || of.fits(valuesOf(s, b, row))
	}
	return matches, !slices.ContainsFunc(droppedWithSameName(of.requested), func(d schema.Former) bool {
		return w.Batch.Column(d.ID) != nil || len(of.requested.Condition().Paths()) > 0 && w.Header.SchemaVersion < d.Until
	})
}

// parseClaim parses a copy of the rows of a claim, because columns must be aligned.
func parseClaim(entry []byte) (*batch.Parsed, error) { return batch.ParseWrite(slices.Clone(entry)) }

func writes(view *catalog.Snapshot, s offsets.Source, table string) bool {
	k, ok := view.Connector(s.Connector)
	return ok && k.Table == table
}

func cell(s *schema.Schema, b *batch.Batch, column string, row int) schema.Value {
	return b.Column(s.Columns[s.Position(column)].ID).Value(row)
}

// valuesOf returns a row of a batch that has all columns.
func valuesOf(s *schema.Schema, b *batch.Batch, row int) []schema.Value {
	values := make([]schema.Value, len(s.Columns))
	for i := range s.Columns {
		values[i] = b.Column(s.Columns[i].ID).Value(row)
	}
	return values
}

func keyOf(s *schema.Schema, b *batch.Batch, row int) (key []byte) {
	for _, position := range s.Key {
		c := &s.Columns[position]
		key = schema.AppendKeyValue(key, c.Type, b.Column(c.ID).Value(row))
	}
	return key
}

// sourceOf returns the source of a row of nyala.dead_letters or nyala.replays, which have the same key.
func sourceOf(b *batch.Batch, row int) offsets.Source {
	v := func(column string) schema.Value { return cell(letterSchema, b, column, row) }
	return offsets.Source{
		Connector: string(v("connector").Bytes), Topic: offsets.TopicID(v("topic_id").Bytes), Partition: int32(v("partition").Int),
	}
}

// letterRecord omits the reason, whose positions and limits would match numbers. Whatever it quotes
// is also in the record.
func letterRecord(b *batch.Batch, row int) record {
	v := func(column string) []byte { return cell(letterSchema, b, column, row).Bytes }
	return recordOf(v("headers"), v("key"), v("value"))
}
