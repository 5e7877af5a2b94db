package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// In some seeds, the streams' tables have the nested column parts. Its value follows from the row's
// text, which the other oracles check. It gets the field more together with the column of that name,
// and odd records have both. An online change of settings also renames, widens and drops a field.

const partsConfig = `
tables:
  - name: t
    primary_key: [id]
    columns:
      - {name: id, type: int64}
      - name: parts
        type: list<struct>
        nullable: true
        fields:
          - {name: sku, type: string}
          - {name: card, type: int32}
          - {name: price, type: 'decimal(18,0)'}
          - {name: tags, type: 'map<string,list<int8>>'}
          #more
`

// prepareNested selects a third of the seeds whose nodes do not start with older rules.
func (s *simulation) prepareNested() {
	if s.Seed%3 != (s.Seed/3+1)%3 {
		return
	}
	s.Happened("nested")
	for _, st := range s.streams {
		st.nested = !st.compacted // its first records are already produced
	}
	for i, t := range s.Config.Tables {
		if s.hasParts(t.Name) {
			s.Config.Tables[i].Columns = append(slices.Clip(t.Columns), s.partsColumn())
		}
	}
}

func (s *simulation) hasParts(table string) bool {
	return slices.ContainsFunc(s.streams, func(st *stream) bool { return st.table == table && st.nested })
}

// partsColumn returns the column, with pairs of old and new text replaced in its definition.
func (s *simulation) partsColumn(edits ...string) configs.Column {
	d, err := configs.ParseStoredDefinition(strings.NewReplacer(edits...).Replace(partsConfig))
	s.Must(err)
	return d.Tables[0].Columns[1]
}

// alterParts adds the changes of fields to the newest definition.
func (s *simulation) alterParts() {
	for i, t := range s.newest.Tables {
		if !s.hasParts(t.Name) {
			continue
		}
		var edits []string
		if s.wide > 0 {
			edits = append(edits, "#more", "- {name: more, type: int64}")
			s.Happened("added field")
		}
		if s.online {
			edits = append(edits, "name: sku", "name: code, renamed_from: sku", "- {name: card, type: int32}", "", "(18,", "(38,")
			t.DroppedColumns = append(slices.Clip(t.DroppedColumns), "parts.card")
			s.Happened("altered fields")
		}
		t.Columns = slices.Clone(t.Columns)
		t.Columns[slices.IndexFunc(t.Columns, func(c configs.Column) bool { return c.Name == "parts" })] = s.partsColumn(edits...)
		s.newest.Tables[i] = t
	}
}

// partsOf returns the JSON of the parts for a text, with null and empty values at each level. more
// is appended to the fields of each struct.
func partsOf(text []byte, altered bool, more string) string {
	h := hashOf(text) >> 8
	if h%5 == 0 {
		return "null"
	}
	parts := make([]string, h%5-1)
	for i := range parts {
		h /= 7
		head := fmt.Sprintf(`"sku":"s%d","card":%d`, h%11, h%13)
		if altered {
			head = fmt.Sprintf(`"code":"s%d"`, h%11)
		}
		tags := []string{`null`, `{}`, `{"a":null}`, `{"a":[],"b":[1,null]}`, `{"":[-2]}`}[h%5]
		parts[i] = "null"
		if h%7 > 0 {
			parts[i] = fmt.Sprintf(`{%s,"price":%d,"tags":%s%s}`, head, int32(h), tags, more)
		}
	}
	return "[" + strings.Join(parts, ",") + "]"
}

// partsField returns the field of a record with its comma, or "".
func (t *topic) partsField(key int64, text string) string {
	if !t.nested {
		return ""
	}
	more := ""
	if t.isOdd(key) {
		more = fmt.Sprint(`,"more":`, key)
	}
	return `"parts":` + partsOf([]byte(text), false, more) + ","
}

// checkParts compares each row's parts with its text and its column more, at a timestamp or now.
func (s *simulation) checkParts(id, table string, at int64) error {
	if !s.hasParts(table) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := s.Nodes[id].Reader.Rows(ctx, table, query.Request{At: at})
	if err != nil {
		return err
	}
	defer r.Stream.Close()
	position := func(name string) int {
		return slices.IndexFunc(r.Columns, func(c schema.Column) bool { return c.Name == name })
	}
	text, parts, more, altered := position("text"), position("parts"), position("more"), position("level") >= 0
	return read.Each(r.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			added := ""
			if more >= 0 {
				added = `,"more":` + strings.ToLower(string(r.Columns[more].AppendText(nil, b.Columns[more].Value(i))))
			}
			got := strings.ToLower(string(r.Columns[parts].AppendText(nil, b.Columns[parts].Value(i))))
			if want := partsOf(b.Columns[text].Bytes(i), altered, added); got != want {
				return &wrongRows{fmt.Sprintf("%s: the parts of %s are %s, want %s", table, b.Columns[text].Bytes(i), got, want)}
			}
		}
		return nil
	})
}
