package debezium

import (
	"fmt"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
)

// withDefault gives the type a default, which is its value.
func (d datum) withDefault() datum {
	d.connectType += `,"default":` + d.json
	d.avroType += `,"connect.default":` + d.json
	return d
}

func TestDeleteWithoutItsWholeKeyIsRejected(t *testing.T) {
	key, typed := object("id", number(1)), []string{"avro", "schemas"}
	boolean, five := `"type":"boolean"`, number(5).withDefault()
	deletion := func(key datum, fields ...any) change {
		return change{key, event("d", "before", object(append(fields, "id", number(1))...))}
	}
	for _, c := range []struct {
		kind        string
		blank, real datum
		zero        string
		forms       []string
	}{
		{"int32", number(0), number(7), "0", nil},
		{"string", text(""), text("a"), "", nil},
		{"binary", blob(""), blob("a"), "", nil},
		{"bool", datum{boolean, boolean, "false", "\x00"}, datum{boolean, boolean, "true", "\x01"}, "false", nil},
		{"decimal(9,2)", datum{decimal(0, 2).connectType, decimal(0, 2).avroType, `"AA=="`, avroBytes("\x00")}, decimal(1, 2),
			"0.00", typed},
		{"date", number(0).named("io.debezium.time.Date"), number(1).named("io.debezium.time.Date"), "1970-01-01", nil},
		{"timestamp", text("1970-01-01T00:00:00.000000Z"), text("1970-01-01T00:00:01Z"), "1970-01-01T00:00:00Z", nil},
		{"int32", five, datum{five.connectType, five.avroType, "6", avroLong(6)}, "5", typed},
	} {
		table, deleted := "id int64 key; v "+c.kind+" key", "delete id=1 v="+c.zero
		check := func(r change, want string) { t.Helper(); r.check(t, table, decode.Options{}, want, c.forms...) }
		check(deletion(key, "v", c.blank), "!bad_key column v")
		check(deletion(key, "v", c.blank, "note", text("").null(), "n", number(0)), "!bad_key column v")
		check(deletion(key, "v", c.real), "delete id=1 v=...")
		check(deletion(key, "v", c.blank, "note", text("the row is complete")), deleted)
		check(deletion(object("id", number(1), "v", c.blank), "v", c.blank), deleted)
		check(deletion(datum{}, "v", c.blank), deleted) // a table without a key must send complete rows
		deletion(key, "v", c.blank, "plan", text("free").withDefault()).check(t, table, decode.Options{}, "!bad_key column v", typed...)
	}
	const table = "id int64 key; v int32 key"
	deletion(number(1), "v", number(0)).check(t, table, decode.Options{}, "!bad_key")
	change{key, object("id", number(1), "v", number(0), "__deleted", text("true"))}.check(t, table, decode.Options{}, "!bad_key column v")

	byTime := decode.Options{Add: map[string]string{"at": "timestamp"}}
	deletion(key).check(t, "id int64 key; at int64 key", byTime, "!bad_key write: insert")
	deletion(key).check(t, "id int64 key; __source_lsn int64 key", decode.Options{}, "!bad_key write: insert")
	byOffset := decode.Options{Add: map[string]string{"at": "offset"}}
	deletion(key).check(t, "at int64 key", byOffset, "!bad_key write: insert")
}

func TestDeletionsNameTheirSourceTable(t *testing.T) {
	const table = "shard string key; id int64 key"
	o := decode.Options{Fields: map[string]string{"shard": "source.table"}}
	plain, routed := object("id", number(0)), object("id", number(0), RoutedField, text("pg.public.orders"))
	change{plain, event("d", "before", plain)}.check(t, table, o, "delete shard=orders id=0")
	change{key: routed}.check(t, table, o, "delete shard=orders id=0")
	change{key: plain}.check(t, table, o, "no row")
	change{key: object("id", number(0), RoutedField, text("eu"))}.check(t, table, o, "no row")

	flat := func(fields ...any) datum { return object(append(fields, "id", number(0))...) }
	change{plain, flat("__source_table", text("orders"))}.check(t, table, o, "!bad_key rewrite")
	change{routed, flat("__source_table", text("Bestellungen"))}.check(t, table, o, "!bad_key rewrite")
	change{routed, flat("__source_table", text("orders"))}.check(t, table, o, "shard=orders id=0")
	change{plain, flat("__source_table", text("orders"), "__deleted", text("false"))}.check(t, table, o, "shard=orders id=0")
}

func TestUpdateWithANewKeyCannotKeepValues(t *testing.T) {
	const table = "id int64 key; v string null"
	update := func(id int64) change {
		after := object("id", number(1), "v", text(unavailable))
		return change{value: event("u", "before", object("id", number(id), "v", text("")), "after", after)}
	}
	update(1).check(t, table, decode.Options{}, "id=1 keep:v")
	update(2).check(t, table, decode.Options{}, "!missing_value REPLICA IDENTITY FULL")
	update(0).check(t, table, decode.Options{}, "id=1 keep:v") // before has a blank
}

func TestHistoryHasARowForEachEvent(t *testing.T) {
	o := decode.Options{Op: batch.Insert, Fields: map[string]string{"op": "op"}, Add: map[string]string{"at": "offset"}}
	const table = "at int64 key; op string; v string null"
	row := object("v", text("a"))
	for op, side := range map[string]string{"c": "after", "r": "after", "u": "after", "d": "before"} {
		change{value: event(op, side, row)}.check(t, table, o, fmt.Sprintf("at=0 op=%s v=a", op))
	}
	change{value: event("t")}.check(t, table, o, "at=0 op=t")
	change{key: row}.check(t, table, o, "no row")
}
