package verify

// Finds the record, key and column of each difference.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"nyala/connector/api"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// values are a copy of a row's columns, in the schema's order.
type values []schema.Value

func valuesOf(b *batch.Batch, row int) values {
	out := make(values, len(b.Columns))
	for i := range b.Columns {
		v := b.Columns[i].Value(row)
		v.Bytes = bytes.Clone(v.Bytes)
		out[i] = v
	}
	return out
}

// locate looks up the listed differences, and reports them in source order.
func (r *Run) locate(ctx context.Context, difference func(*api.Difference) error) error {
	if len(r.found) == 0 {
		return nil
	}
	slices.SortStableFunc(r.found, func(a, b found) int { return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.offset, b.offset)) })
	rows, err := r.findRows(ctx)
	if err != nil {
		return err
	}
	records, err := r.findRecords(ctx)
	if err != nil {
		return err
	}
	for i := range r.found {
		f := &r.found[i]
		if r.window != nil && records[i] != nil && rows[f.key] == nil { // its row may be older
			err := r.lookUp(ctx, new(records[i].batch(r.o.Table.Schema)), []int{0}, func(b *batch.Batch) error {
				if b.Rows > 0 {
					rows[f.key] = valuesOf(b, 0)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		if err := difference(r.describe(f, records[i], rows[f.key])); err != nil {
			return err
		}
		r.o.Progress(api.VerifyProgress{Step: api.VerifyLocate, Done: int64(i + 1), Total: int64(len(r.found))})
	}
	return nil
}

// findRows scans the table again for the rows with differences.
func (r *Run) findRows(ctx context.Context) (map[[2]uint64]values, error) {
	out := map[[2]uint64]values{}
	for _, f := range r.found {
		if f.key != [2]uint64{} && f.kind != api.MissingRow {
			out[f.key] = nil
		}
	}
	if len(out) == 0 {
		return out, nil
	}
	take := func(b *batch.Batch) error {
		r.hash.encode(b)
		for i := range b.Rows {
			key := r.hash.keyOf(r.hash.keys.At(i))
			if _, wanted := out[key]; wanted {
				out[key] = valuesOf(b, i)
			}
		}
		return nil
	}
	if r.interval != nil { // only the earlier row has the key of a deleted one
		if err := r.eachChangedRow(ctx, true, false, take); err != nil {
			return nil, err
		}
		return out, r.eachChangedRow(ctx, false, false, take)
	}
	for _, id := range read.AllTablets(r.o.Table) {
		in, err := r.o.Scan(ctx, id)
		if err := each(in, err, take); err != nil {
			return nil, fmt.Errorf("verify: table %s: tablet %d: %w", r.o.Table.Name, id, err)
		}
	}
	return out, nil
}

// findRecords re-reads the records with differences. It works in rounds, each of which reads one
// record per partition, all of the same run.
func (r *Run) findRecords(ctx context.Context) (map[int]values, error) {
	out := map[int]values{}
	open := map[int]bool{}
	for i, f := range r.found {
		if f.source >= 0 && slices.Contains([]string{api.MissingRow, api.OtherRow, api.DeletedRow, api.MissingTotal}, f.kind) {
			open[i] = true
		}
	}
	for len(open) > 0 {
		round := map[string][]int{} // by connector
		taken, run := map[int]bool{}, -1
		for i := range r.found {
			if s := r.found[i].source; open[i] && !taken[s] && (run < 0 || run == r.found[i].run) {
				taken[s], run = true, r.found[i].run
				delete(open, i)
				name := r.sources[s].Connector
				round[name] = append(round[name], i)
			}
		}
		for _, c := range r.o.Connectors {
			if err := r.findRound(ctx, r.optionsAt(c, run), round[c.Name], out); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

func (r *Run) findRound(ctx context.Context, c ingest.Options, which []int, out map[int]values) error {
	if len(which) == 0 {
		return nil
	}
	var wanted []ingest.RereadSource
	for _, i := range which {
		f := &r.found[i]
		wanted = append(wanted, ingest.RereadSource{Source: r.sources[f.source].Source.Source,
			Wanted: offsets.Range{First: f.offset, Next: f.offset + 1}})
	}
	return r.reread(ctx, c, wanted, func(in *ingest.Reread) error {
		r.hash.encode(&in.Rows)
		for row := range in.Rows.Rows {
			if i := which[in.Source]; r.hash.keyOf(r.hash.keys.At(row)) == r.found[i].key && (out[i] == nil || in.Op(row) != batch.Insert) {
				out[i] = valuesOf(&in.Rows, row)
			}
		}
		return nil
	})
}

// reread passes some records of a connector to visit.
func (r *Run) reread(ctx context.Context, c ingest.Options, wanted []ingest.RereadSource, visit func(*ingest.Reread) error) error {
	reader, err := ingest.OpenReread(ctx, ingest.RereadOptions{Connector: c, Schema: r.o.Table.Schema, Sources: wanted,
		FetchBytes: 1 << 20})
	if err != nil {
		return err
	}
	defer reader.Close()
	return reader.Run(ctx, visit)
}

// describe builds the report of a difference.
func (r *Run) describe(f *found, record, row values) *api.Difference {
	d := &api.Difference{Kind: f.kind}
	if f.source >= 0 {
		s := &r.sources[f.source]
		d.Connector, d.Topic, d.TopicID = s.Connector, s.topic, read.TopicID(s.Topic)
		d.Partition, d.Offset = &s.Partition, &f.offset
	}
	if f.tablet != 0 {
		d.Tablet = strconv.FormatUint(uint64(f.tablet), 10)
	}
	switch {
	case row != nil:
		d.Key = r.keyText(row)
	case record != nil:
		d.Key = r.keyText(record)
	}
	if r.byCell && f.part > 0 {
		d.Columns = []string{r.o.Table.Schema.Columns[r.o.Kept[f.part-1]].Name}
	} else if row != nil && record != nil && f.kind == api.OtherRow {
		for i, c := range r.o.Table.Schema.Columns {
			if slices.Index(r.o.Kept, i)+1 == int(f.part) && isHashed(&c) && !same(&c, record[i], row[i]) {
				d.Columns = append(d.Columns, c.Name)
			}
		}
	}
	if f.totals != nil { // no single record shows what is wrong
		d.Columns, d.Record, d.Row = f.totals.columns, f.totals.want, f.totals.got
	} else if r.o.Values && f.kind != api.MissingTotal { // its row is the earlier one
		d.Record, d.Row = r.texts(record), r.texts(row)
	}
	return d
}

// same compares values bitwise, as the digests do.
func same(c *schema.Column, a, b schema.Value) bool {
	if a.Null || b.Null {
		return a.Null == b.Null
	}
	if c.Type.Nested() {
		return bytes.Equal(c.AppendCell(nil, a.Bytes, nil), c.AppendCell(nil, b.Bytes, nil))
	}
	if c.Type.Kind == schema.Float32 || c.Type.Kind == schema.Float64 {
		return math.Float64bits(a.Float) == math.Float64bits(b.Float)
	}
	return a.Int == b.Int && a.High == b.High && bytes.Equal(a.Bytes, b.Bytes)
}

// keyTextMax is how much of a key is shown.
const keyTextMax = 300

func (r *Run) keyText(v values) string {
	var parts []string
	s := r.o.Table.Schema
	for _, k := range s.Key {
		parts = append(parts, s.Columns[k].Name+"="+string(schema.AppendText(nil, s.Columns[k].Type, v[k])))
	}
	text := strings.Join(parts, ", ")
	if len(text) > keyTextMax {
		text = strings.ToValidUTF8(text[:keyTextMax], "") + "…"
	}
	return text
}

func (r *Run) texts(v values) map[string]string {
	if v == nil {
		return nil
	}
	out := map[string]string{}
	for i, c := range r.o.Table.Schema.Columns {
		out[c.Name] = string(c.AppendText(nil, v[i]))
	}
	return out
}
