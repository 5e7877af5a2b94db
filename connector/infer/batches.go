package infer

// Batches: records that are only an envelope around an array of rows.

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/evolve"
)

var (
	objects   = regexp.MustCompile(`^\s*\[\s*\{`)
	batchName = regexp.MustCompile(`(?i)(batch|data|events|messages|records|rows|logs|spans|metrics)$`)
	// envelopeName matches the fields that describe a delivery, and not something that happened.
	envelopeName = regexp.MustCompile(`(?i)^(sent_?at|timestamp|count|version|schema(_?url)?|resource|scope|(api|write)_?key|` +
		`(batch|request)_?id)$`)
)

// wholeBatches returns decode.WholeValue if the values are JSON, and some are arrays of objects or
// have several objects. Otherwise it returns "".
func (in *inference) wholeBatches() string {
	batches, single := 0, 0
	for _, r := range in.Records {
		v := bytes.TrimSpace(r.Value)
		switch end, fault := decode.SkipValue(v, 0, 0); {
		case fault != "":
		case objects.Match(v), v[0] == '{' && bytes.HasPrefix(v[decode.Space(v, end):], []byte("{")):
			batches++
		case isJSON(formatOfText(v)):
			single++
		}
	}
	if batches == 0 || 2*(batches+single) <= len(in.Records) || in.Compacted {
		return ""
	}
	return decode.WholeValue
}

// addColumns adds the columns for the rows and, if the records are batches, for each level around
// them.
func (in *inference) addColumns(ctx context.Context, d *draft, s *shape) error {
	type level struct {
		*field
		array *field
		at    place
	}
	var levels []level
	row, at := &s.field, place{prefix: decode.EnclosingPrefix}
	for s.rows == "" && !isDebezium(d.format) && !in.Compacted {
		array := row.batch()
		if array == nil {
			break
		}
		path, err := evolve.Path(array.name)
		rows := at.prefix[len(decode.EnclosingPrefix):] + path
		if err != nil || !configs.IsPath(path) || strings.ContainsAny(path, "[]*$") {
			break
		}
		if rejected, err := in.list(ctx, s, rows, in.Records, nil); err != nil {
			return err
		} else if len(rejected) > len(s.rejected) {
			break
		}
		levels, d.rows = append(levels, level{row, array, at}), rows
		row, at = array.each().open(), place{prefix: decode.EnclosingPrefix + rows + decode.EachElement + "."}
	}
	d.flatten(row, nil, place{})
	for _, l := range slices.Backward(levels) {
		d.flatten(l.field, l.array, l.at)
	}
	for _, f := range row.fields {
		if path, err := evolve.Path(f.name); err == nil && d.rows == "" && !d.changes && !in.Compacted && f.hasObjects() {
			d.rowsWhy += fmt.Sprintf("For a row per element, set rows: %s and declare the elements' fields as columns.\n", path)
		}
	}
	return nil
}

// batch returns the array of rows if f is only an envelope around it, and otherwise nil. An order
// with its items is not one: without items it would have no row.
func (f *field) batch() *field {
	if canal := f.byName["data"]; canal != nil && f.byName["isDdl"] != nil && canal.hasObjects() {
		return canal
	}
	if named := f.byName["batch"]; named != nil && named.hasObjects() {
		return named
	}
	rest := slices.DeleteFunc(slices.Clone(f.fields), func(c *field) bool { return envelopeName.MatchString(c.name) })
	if len(rest) == 1 && rest[0].hasObjects() && (len(f.fields) == 1 || batchName.MatchString(rest[0].name)) {
		return rest[0]
	}
	return nil
}

// hasObjects reports whether the values are arrays of objects, and these have fields.
func (f *field) hasObjects() bool {
	return f.form() == array && f.open().each().form() == object && len(f.each().open().fields) > 0
}
