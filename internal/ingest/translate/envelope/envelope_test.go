package envelope_test

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
)

// connector is the settings of a test. The first column is the primary key.
type connector struct {
	envelope decode.ChangeEnvelope
	columns  string // each is NAME:TYPE or NAME:TYPE:PATH
	edit     func(*ingest.Settings)
}

func like(name, columns string, edit func(*ingest.Settings)) connector {
	return connector{decode.ChangeEnvelope{Like: name}, columns, edit}
}

func where(condition string) func(*ingest.Settings) {
	return func(s *ingest.Settings) { s.Transforms.Where = condition }
}

func history(s *ingest.Settings) { s.Op, s.Changes = batch.Insert, false }

func (c connector) try(t testing.TB, values ...string) (*ingest.Trial, *schema.Schema) {
	t.Helper()
	v := &ingest.SettingsVersion{Schema: &schema.Schema{Version: 1, Key: []int{0}}, Settings: ingest.Settings{Options: decode.Options{
		Envelope: &c.envelope, Rows: decode.WholeValue, Changes: true, TimeZone: "UTC", Fields: map[string]string{}}}}
	for i, text := range strings.Fields(c.columns) {
		parts := strings.Split(text, ":")
		kind, err := schema.ParseType(parts[1])
		if err != nil {
			t.Fatal(err)
		}
		v.Schema.Columns = append(v.Schema.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: parts[0], Type: kind, Nullable: i > 0})
		if len(parts) > 2 {
			v.Settings.Fields[parts[0]] = parts[2]
		}
	}
	if c.edit != nil {
		c.edit(&v.Settings)
	}
	var records []decode.Record
	for _, value := range values {
		r := decode.Record{Key: []byte(`{"id":1}`)}
		if value != "" {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	trial, err := ingest.Try(t.Context(), v, nil, records, nil)
	if err != nil {
		t.Fatal(err)
	}
	return trial, v.Schema
}

// outcome prints the dead letter or the rows of one record. ~ is a value that the table keeps.
func (c connector) outcome(t testing.TB, value string) string {
	trial, table := c.try(t, value)
	rows := trial.Refused
	for row, op := range trial.Ops {
		text := map[batch.Op]string{batch.Upsert: "upsert", batch.Merge: "merge", batch.Delete: "delete", batch.Insert: "insert"}[op]
		for i, column := range table.Columns {
			switch values := &trial.Rows.Columns[i]; {
			case op == batch.Delete && i > 0:
			case values.IsKept(row):
				text += " ~"
			case values.IsNull(row):
				text += " null"
			default:
				text += " " + string(column.AppendText(nil, values.Value(row)))
			}
		}
		rows = append(rows, text)
	}
	return strings.Join(rows, "; ")
}

func canal(op, rest string) string {
	return fmt.Sprintf(`{"database":"shop","table":"orders","isDdl":false,"es":1790000000000,"type":%q,%s}`, op, rest)
}

func gate(op, rest string) string {
	return fmt.Sprintf(`{"table":"S.T","op_type":%q,"pos":"007",%s}`, op, rest)
}

func mongo(op, rest string) string {
	return fmt.Sprintf(`{"_id":{"_data":"82"},"operationType":%q,"clusterTime":{"$timestamp":{"t":1790000000,"i":2}},`+
		`"ns":{"db":"d","coll":"c"},"documentKey":{"_id":1,"shard.key":2},%s}`, op, rest)
}

func update(description string) string {
	return mongo("update", `"updateDescription":{`+description+`}`)
}

const plain, document = "id:int64 a:string b:string", "_id:int64 a:string j:json city:string:at.city zip:string:at.zip"

type testCase struct {
	connector
	value string
	want  string // the outcome, or after ! words of the dead letter
}

func cases() []testCase {
	c, g, m := like("canal", plain, nil), like("goldengate", plain, nil), like("mongodb", document, nil)
	maxwell, dms := like("maxwell", plain, nil), like("dms", plain, nil)
	only := connector{decode.ChangeEnvelope{Like: "canal", Only: "shop.items"}, plain, nil}
	routed := func(table string) connector {
		return like("canal", "id:int64 t:string:$.table", where("t = '"+table+"'"))
	}
	evolving := like("mongodb", document, func(s *ingest.Settings) { s.Evolve, s.Drop = true, []string{"j.secret"} })
	own := connector{decode.ChangeEnvelope{Op: "m.gone", Row: "rows", Key: "keys", Merge: []string{"false"}, Delete: []string{"true"}},
		plain, nil}
	filtered, filteredOwn := like("goldengate", plain, where("a = 'x'")), own
	filteredOwn.edit = filtered.edit
	short := canal("INSERT", `"mysqlType":{"id":"binary(3)"},"data":[{"id":"a"}]`)
	enums := canal("INSERT", `"mysqlType":{"a":"enum('','it''s')","b":"set('x','y','z')"},"data":[{"id":"1","a":"2","b":"5"}]`)
	nan := mongo("insert", `"fullDocument":{"_id":1,"a":"NaN","f":NaN}`)
	deleted := mongo("update", `"fullDocument":null,"updateDescription":{"updatedFields":{"j.0":1}}`)
	return []testCase{
		{c, canal("INSERT", `"data":[{"id":"1","a":"x"},{"id":"2","b":"y"}]`), "upsert 1 x null; upsert 2 null y"},
		{c, canal("UPDATE", `"data":[{"id":"2","a":"x"},{"id":"3","a":"y"}],"old":[{"id":"1"},{"id":"2"}]`),
			"delete 1; delete 2; upsert 2 x null; upsert 3 y null"},
		{c, canal("UPDATE", `"data":[{"id":"2","a":"x"}],"old":[{"id":"2","a":"w"}]`), "merge 2 x ~"},
		{c, canal("UPDATE", `"data":[{"id":"2","a":"x"},{"id":"3","a":"y"}],"old":[{"id":"1"},{"id":"2","a":"x"}]`),
			"delete 1; delete 2; upsert 3 y null"},
		{c, canal("INIT", `"data":[{"id":"1"}]`), "upsert 1 null null"},
		{like("canal", "id:binary", nil), short, "delete YQ==; upsert YQAA"},
		{like("canal", plain, func(s *ingest.Settings) { s.Source.Labels = true }), enums, "upsert 1 it's x,z"},
		{c, enums, "upsert 1 2 5"},
		{c, canal("UPDATE", `"data":[{"id":"2"},{"id":"3"}],"old":[{"id":"1"}]`), "!different numbers of rows"},
		{c, canal("DELETE", `"data":[{"id":"2","a":{}}]`), "delete 2"},
		{c, canal("DELETE", `"data":[{"a":"x"}]`), "!bad_key: column id: got a change without its key at byte 0, want this column too: give"},
		{c, canal("INSERT", `"data":null`), "!binlog_format=ROW"},
		{c, canal("UPDATE", `"data":[{"id":"1"}],"_tidb":{"onlyHandleKey":true}`), "!large-message-handle-option"},
		{c, canal("DELETE", `"data":[{"id":"1"}],"_tidb":{"onlyHandleKey":true}`), "delete 1"},
		{c, canal("ALTER", `"data":null`), ""},
		{c, canal("TIDB_WATERMARK", `"_tidb":{"watermarkTs":429918007904436226}`), ""},
		{c, "", ""},
		{c, canal("ERASE", `"data":null`), `!"ERASE", which ends the source table`},
		{c, canal("UPSERT", `"data":[{"id":"1"}]`), `!an unknown operation at "type"`},
		{c, `{"id":1}`, "!without an operation"},
		{c, canal("UPDATE", `"data":[{"id":"2"}] "old":[{"id":"1"}]`), "!bad_syntax"},
		{only, canal("DELETE", `"data":[{"id":"1"}]`), "!another source table"},
		{routed("orders"), canal("UPDATE", `"data":[{"id":"2"}],"old":[{"id":"1"}]`), "delete 1; upsert 2 orders"},
		{routed("items"), canal("DELETE", `"data":[{"id":"1"},{"id":"2"}]`), ""},
		{routed("items"), canal("INSERT", `"data":[{"id":"1"},{"id":"x"}]`), ""},
		{routed("items"), canal("ERASE", `"data":null`), ""},
		{routed("items"), `{"type":"ERASE","database":"shop"}`, "!ends the source table"},
		{like("canal", "id:int64 a:string", where("a = 'x'")), canal("UPDATE", `"data":[{"id":"2","a":"y"},{"id":"3","a":"x"}],`+
			`"old":[{"id":"1"},{"a":"y"}]`), "delete 1; delete 2; upsert 3 x"},
		{like("canal", "id:int64 bin:binary raw:string j:json at:timestamp day:date es:timestamp:$.es", nil), canal("INSERT",
			`"mysqlType":{"bin":"blob","raw":"varbinary(4)","j":"json","at":"datetime(3)","day":"date"},`+
				`"data":[{"id":"1","bin":"\u0000ÿ","raw":"abc","j":"{\"k\":[1]}","at":"2026-01-02 03:04:05.5","day":"0000-00-00"}]`),
			`upsert 1 AP8= abc {"k":[1]} 2026-01-02T03:04:05.5Z null 2026-09-21T14:13:20Z`},
		{like("canal", "id:int64 bin:binary", nil), canal("INSERT", `"mysqlType":{"bin":"blob"},"data":[{"id":"1","bin":"温"}]`), "!bad_type"},

		{maxwell, `{"type":"bootstrap-insert","data":{"id":1,"a":"x"}}`, "upsert 1 x null"},
		{maxwell, `{"type":"bootstrap-start","data":{}}`, ""},
		{maxwell, `{"type":"table-alter","old":{"columns":[]},"def":{}}`, ""},
		{maxwell, `{"type":"update","reason":"too large","data":{"id":1}}`, "!max.request.size"},
		{dms, `{"data":{"id":2,"a":"x"},"before-image":{"id":1},"metadata":{"operation":"update"}}`, "delete 1; upsert 2 x null"},
		{maxwell, `{"type":"update","data":{"id":1},"old":{"a":"x"}}`, "merge 1 null ~"},
		{connector{decode.ChangeEnvelope{Like: "dms", BeforePrefix: "BI_"}, plain, nil},
			`{"data":{"id":2,"BI_id":1},"metadata":{"operation":"update"}}`, "delete 1; upsert 2 null null"},
		{dms, `{"control":{},"metadata":{"operation":"create-table"}}`, ""},
		{connector{decode.ChangeEnvelope{Like: "dms", Merge: []string{"update"}}, plain, nil},
			`{"data":{"id":2,"a":"x"},"metadata":{"operation":"update"}}`, "merge 2 x ~"},

		{g, gate("U", `"before":{},"after":{"id":1,"a":null}`), "merge 1 null ~"},
		{g, gate("U", `"before":{"id":1,"b":"y"},"after":{"a":"x"}`), "merge 1 x ~"},
		{g, gate("U", `"after":{"a":"x"}`), "!TRANDATA"},
		{g, gate("U", `"before":{"id":1,"a":"w","b":"y"},"after":{"id":2,"a":"x"}`), "delete 1; upsert 2 x y"},
		{g, gate("U", `"before":{"id":1},"after":{"id":2,"a":"x"}`), "!column b: got a partial update that changes the primary key"},
		{g, gate("D", `"before":{"id":1}`), "delete 1"},
		{filtered, gate("U", `"after":{"id":1,"a":"x"}`), "!where may have left out"},
		{filtered, gate("U", `"after":{"id":1,"a":"y"}`), "delete 1"},
		{filtered, gate("U", `"before":{"id":1,"b":"y"},"after":{"id":1,"a":"x"}`), "merge 1 x y"},
		{filteredOwn, `{"m":{"gone":false},"rows":[{"id":1,"a":"y"},{"id":2,"a":"x"}]}`, "!where may have left out"},
		{like("goldengate", "pos:int64:$.pos op:string:$.op_type id:int64", history), gate("D", `"before":{"id":1}`), "insert 7 D 1"},
		{like("goldengate", "pos:int64:$.pos op:string:$.op_type id:int64", history), gate("T", `"x":1`), "insert 7 T null"},
		{like("goldengate", plain, history), gate("U", `"before":{"id":1},"after":{"id":2}`), "insert 2 null null"},
		{like("goldengate", plain, history), "", ""},

		{m, mongo("replace", `"fullDocument":{"_id":1,"at":{"city":"Oslo"}}`), "upsert 1 null null Oslo null"},
		{m, mongo("update", `"fullDocument":{"_id":1,"j":[1]},"updateDescription":{"updatedFields":{"j.0":1}}`), "upsert 1 null [1] null null"},
		{m, update(`"updatedFields":{"a":"x","at.zip":"1","other.0":5},"removedFields":["j"]`), "merge 1 x null ~ 1"},
		{m, update(`"updatedFields":{"at":{"city":"Lima"}}`), "merge 1 ~ ~ Lima null"},
		{m, update(`"updatedFields":{},"removedFields":["at"]`), "merge 1 ~ ~ null null"},
		{m, update(`"updatedFields":{"j.k":1}`), "!updateLookup"},
		{m, update(`"updatedFields":{},"removedFields":["j.k"]`), "!updateLookup"},
		{m, update(`"updatedFields":{},"truncatedArrays":[{"field":"j","newSize":1}]`), "!updateLookup"},
		{like("mongodb", `_id:int64 x:string:a\.b`, nil), update(`"updatedFields":{"a.b":1}`), "!updateLookup"},
		{like("mongodb", "_id:int64 at:json zip:string:at.zip", nil), update(`"updatedFields":{"at":{}}`), "!updateLookup"},
		{evolving, update(`"updatedFields":{"other.0":5}`), "!updateLookup"},
		{evolving, update(`"updatedFields":{"j.secret":5}`), "merge 1 ~ ~ ~ ~"},
		{m, mongo("delete", `"x":1`), "delete 1"},
		{m, mongo("insert", `"fullDocument":{"_id":"1"}`), "!two documents"},
		{like("mongodb", "_id:string", nil), mongo("delete", `"x":1`), "!two documents"},
		{like("mongodb", "_id:string", nil), mongo("insert", `"fullDocument":{"_id":{"$numberLong":"1"}}`), "!two documents"},
		{like("mongodb", "_id:int64 a:string f:float64", nil), fmt.Sprintf("%q", nan), "upsert 1 NaN NaN"},
		{m, deleted, ""},
		{m, mongo("invalidate", `"x":1`), "!ends the source table"},
		{m, fmt.Sprintf(`{"schema":{"type":"string"},"payload":%q}`, mongo("delete", `"x":1`)), "delete 1"},
		{m, fmt.Sprintf("%q", mongo("delete", `"x":1`)), "delete 1"},
		{like("mongodb", "_id:int64 a:string v:int64:$.clusterTime", nil), `{"schema":{},"payload":{"operationType":"update",` +
			`"fullDocument":null,"documentKey":"{\"_id\": {\"$numberLong\": \"1\"}}","updateDescription":{"updatedFields":"{\"a\": \"x\"}"},` +
			`"clusterTime":"{\"$timestamp\": {\"t\": 1790000000, \"i\": 2}}"}}`, "merge 1 x 1790000000000000002"},

		{own, `{"m":{"gone":false},"keys":[{"id":1},{"id":2}],"rows":[{"a":"x"},{"b":"y"}]}`, "merge 1 x ~; merge 2 ~ y"},
		{own, `{"m":{"gone":true},"keys":{"id":1}}`, "delete 1"},
		{connector{decode.ChangeEnvelope{Op: "a", Row: ".", Upsert: []string{"put"}}, plain, nil}, `{"id":1,"a":"put"}`, "upsert 1 put null"},
	}
}

func TestOutcomesOfEvents(t *testing.T) {
	for _, c := range cases() {
		got := c.outcome(t, c.value)
		if words, bad := strings.CutPrefix(c.want, "!"); bad && !strings.Contains(got, words) || !bad && got != c.want {
			t.Errorf("got %s, want %s, for\n%s", got, c.want, c.value)
		}
	}
}

func TestColumnsEvolveWithMySQLTypes(t *testing.T) {
	c := like("canal", "id:int64 rest:json", func(s *ingest.Settings) { s.Evolve, s.Rescue = true, "rest" })
	for declared, want := range map[string]string{
		"tinyint(1)": "int32", "int(10) unsigned zerofill": "int64", "bigint(20)": "int64", "BIGINT UNSIGNED": "decimal(20,0)",
		"bit(8)": "int64", "bit": "decimal(20,0)", "decimal(8,2)": "decimal(8,2)", "decimal(8,2) unsigned": "decimal(8,2)",
		"decimal": "decimal(38,18)", "decimal(65,30)": "string", "float": "float32", "double": "float64", "datetime(6)": "timestamp",
		"date": "date", "time": "string", "year(4)": "int32", "json": "json", "longblob": "binary",
		"enum('unsigned','b')": "string", "": "string",
	} {
		trial, _ := c.try(t, canal("INSERT", fmt.Sprintf(`"mysqlType":{"id":"bigint","x":%q},"data":[{"id":"1","x":null}]`, declared)))
		if trial.Needs == nil || trial.Needs.Columns[2].Type.String() != want {
			t.Errorf("%s: got %+v, want %s", declared, trial.Needs, want)
		}
	}
}

func TestPlainJSONNamesTheEnvelope(t *testing.T) {
	c := like("", "n:int64 a:string", func(s *ingest.Settings) {
		s.Envelope, s.Rows, s.Add = nil, "", map[string]string{"n": "offset"}
	})
	if got := c.outcome(t, canal("INSERT", `"data":[{"a":"x"}]`)); !strings.Contains(got, "envelope: canal") {
		t.Errorf("got %s, want the advice to set envelope: canal", got)
	}
}

// No record panics, and none changes the outcome of the next.
func FuzzTranslate(f *testing.F) {
	all := cases()
	for i, c := range all {
		f.Add(uint8(i), c.value)
	}
	f.Fuzz(func(t *testing.T, i uint8, value string) {
		c := all[int(i)%len(all)]
		alone, _ := c.try(t, c.value)
		first, _ := c.try(t, value)
		both, _ := c.try(t, value, c.value)
		if !reflect.DeepEqual(both.Ops, append(first.Ops, alone.Ops...)) ||
			!reflect.DeepEqual(both.Refused, append(first.Refused, alone.Refused...)) {
			t.Errorf("got %v %q, want %v %q and %v %q", both.Ops, both.Refused, first.Ops, first.Refused, alone.Ops, alone.Refused)
		}
		if reason := cmp.Or(first.Refused...); first.Rows.Rows != len(first.Ops) || reason != "" && first.Rows.Rows > 0 {
			t.Errorf("got %d rows for %v and %q", first.Rows.Rows, first.Ops, reason)
		}
	})
}

func BenchmarkCanal(b *testing.B) {
	c := like("canal", "id:int64 item:string price:decimal(8,2) at:timestamp", nil)
	values := make([]string, 1000)
	for i := range values {
		values[i] = canal("UPDATE", fmt.Sprintf(`"mysqlType":{"id":"bigint","item":"varchar(20)","price":"decimal(8,2)","at":"datetime"},`+
			`"pkNames":["id"],"data":[{"id":"%d","item":"tea","price":"12.50","at":"2026-01-02 03:04:05"}],"old":[{"item":"cup"}]`, i))
	}
	for b.Loop() {
		c.try(b, values...)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(values)), "ns/record")
}
