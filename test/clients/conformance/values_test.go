//go:build external

package conformance

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/test/clients/internal/driver"
)

// columnType is an entry of values.yaml.
type columnType struct {
	Type      string
	Fields    []any
	Key       bool // it can be in a primary key
	Composite bool // it cannot be compared
	Values    []sample
}

// sample is one stored value with the native values that stand for it, or values that are rejected.
type sample struct {
	JSON     string // what the node prints
	Native   any    // what a read returns
	Also     []any  // other values that store the same. As a condition's argument, they may be an error
	Rejected []any  // by the client, which sends no write
	Invalid  []any  // by the client or by the node's parser
	RowsOnly bool   `json:"rows_only"` // in a key or a condition, the values mean something else
	Only     []string
}

// valueTables returns a table for each type that has it in each position, and one with it in the key.
func valueTables(types []columnType) (tables []object) {
	id := object{"name": "id", "type": "int64"}
	for i, ct := range types {
		column := func(name, format string) object {
			c := object{"name": name, "type": fmt.Sprintf(format, ct.Type), "nullable": true}
			if ct.Fields != nil {
				c["fields"] = ct.Fields
			}
			return c
		}
		leaf := column("leaf", "%s")
		delete(leaf, "nullable")
		tables = append(tables, table(fmt.Sprint("values_", i), object{"columns": []object{id, column("plain", "%s"),
			column("in_list", "list<%s>"), column("in_map", "map<string,%s>"),
			{"name": "in_struct", "type": "struct", "nullable": true, "fields": []object{leaf}}}}))
		if ct.Key {
			tables = append(tables, table(fmt.Sprint("keys_", i), object{"columns": []object{id, leaf},
				"primary_key": []string{"id", "leaf"}}))
		}
	}
	return tables
}

// everywhere returns a row with a value in each position.
func everywhere(id, value any) object {
	return object{"id": id, "plain": value, "in_list": []any{value, nil}, "in_map": object{"k": value}, "in_struct": object{"leaf": value}}
}

// valueCase is one native value of a sample.
type valueCase struct {
	*session
	sample
	column    columnType
	id, value any
}

func (s *suite) checkValues(t *testing.T, types []columnType) {
	g := newGroup(t)
	for i, ct := range types {
		for _, one := range append(ct.Values, sample{JSON: "null", RowsOnly: true}) {
			start := func(values []any, test func(valueCase)) {
				for _, value := range values {
					if !s.selected(one.Only) || s.language == "go" && strings.HasPrefix(fmt.Sprint(value), "$local") {
						continue
					}
					g.run(fmt.Sprintf("%s/%.60s", ct.Type, encode(value)), func(t *testing.T) {
						c := s.newSession(t, fmt.Sprint("values_", i))
						defer c.close()
						c.open(driver.Request{})
						c.open(driver.Request{Client: "keys", Table: fmt.Sprint("keys_", i)})
						test(valueCase{c, one, ct, json.Number(fmt.Sprint(lastID.Add(1))), value})
					})
				}
			}
			if one.JSON != "" {
				start([]any{one.Native}, valueCase.checkNative)
			}
			start(one.Also, valueCase.checkAccepted)
			start(one.Rejected, func(v valueCase) { v.checkRejected(map[string]int{"write": 0}) })
			start(one.Invalid, func(v valueCase) { v.checkRejected(map[string]int{"applied": 0}) })
		}
	}
	g.Wait()
}

func (v valueCase) must(s step) {
	v.t.Helper()
	if err := v.do(s); err != nil {
		v.t.Fatalf("%.300s:\n%v", encode(s.Request), err)
	}
}

func (v valueCase) returns(r driver.Request, row object) {
	v.t.Helper()
	if v.column.Type == "json" { // a number keeps its value, in any type
		row = mapLeaves(row, asJSON).(object)
	}
	v.must(step{Request: r, Want: result{Rows: []any{row}}})
}

// stores makes a call, after which the node must print the sample.
func (v valueCase) stores(r driver.Request) {
	v.t.Helper()
	v.must(step{Request: r})
	printed := decode[any](v.t, []byte(v.JSON))
	name, want := v.table, everywhere(v.id, printed)
	if r.Client == "keys" {
		name, want = strings.Replace(name, "values", "keys", 1), object{"id": v.id, "leaf": printed}
	}
	if err := compareRows(v.node.rows(v.t, name, fmt.Sprint("id = ", v.id)), []any{want}); err != nil {
		v.t.Fatalf("after %s, the node has %v", r.Call, err)
	}
}

func (v valueCase) checkAccepted() {
	v.stores(driver.Request{Call: "put", Rows: []any{everywhere(v.id, v.value)}})
	if v.RowsOnly || v.column.Composite {
		return
	}
	if v.column.Key {
		key := object{"id": v.id, "leaf": v.value}
		v.stores(driver.Request{Call: "put", Client: "keys", Rows: []any{key}})
		v.returns(driver.Request{Call: "get", Client: "keys", Key: key}, object{"id": v.id, "leaf": v.Native})
		v.stores(driver.Request{Call: "put_back", Client: "keys", Key: key})
		v.must(step{Request: driver.Request{Call: "put", Client: "keys", Op: "delete", Rows: []any{key}},
			Want: result{Ignored: new(int64)}})
	}
	for where, want := range map[string]int64{"plain = ?": 1, "plain != ?": 0, "in_struct.leaf in (?)": 1, "in_list contains ?": 1} {
		got := v.call(driver.Request{Call: "count", Where: "id = ? and " + where, Args: []any{v.id, v.value}})
		if got.Error == nil && got.Count != want || got.Error != nil && v.value == v.Native {
			v.t.Fatalf("%s: got %d rows and %s, want %d", where, got.Count, got.Error, want)
		}
	}
}

func (v valueCase) checkNative() {
	v.checkAccepted()
	key, row := object{"id": v.id}, everywhere(v.id, v.Native)
	v.returns(driver.Request{Call: "get", Key: key}, row)
	v.returns(driver.Request{Call: "scan", Where: "id = ?", Args: []any{v.id}}, row)
	v.returns(driver.Request{Call: "get", Key: key, Columns: []string{"in_struct.leaf"}}, object{"in_struct.leaf": v.Native})
	v.stores(driver.Request{Call: "put_back", Key: key})

	v.act(step{Load: []any{key}})
	v.must(step{Request: driver.Request{Call: "writer"}})
	v.must(step{Request: driver.Request{Call: "write", Rows: []any{row}}})
	v.stores(driver.Request{Call: "close_writer"})
}

func (v valueCase) checkRejected(sent map[string]int) {
	for column, value := range everywhere(v.id, v.value) {
		if column != "id" {
			rows := []any{object{"id": v.id}, object{"id": v.id, column: value}}
			v.must(step{Request: driver.Request{Call: "put", Rows: rows}, Error: "server 400 bad_row",
				Mentions: []string{column, " 2"}, Sent: sent})
		}
	}
	if v.column.Key && !v.RowsOnly {
		v.must(step{Request: driver.Request{Call: "get", Client: "keys", Key: object{"id": v.id, "leaf": v.value}},
			Error: "server 400 bad_request"})
	}
}
