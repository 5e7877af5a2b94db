package dialect

// test/interop/postgres compares the results of these rules with PostgreSQL's.

import "testing"

func TestExpressionsKeepTheTypesOfTheSystemTables(t *testing.T) {
	for expression, want := range map[string]Type{
		`typreceive`:            regproc,
		`typreceive::oid`:       OID,
		`typreceive::text`:      Text,
		`oid + 1`:               Bigint,
		`coalesce(typelem, 0)`:  OID,
		`coalesce(typtype, '')`: Char,
		`array_agg(oid)`:        OID.array(),
		`to_regclass('t')`:      regclass,
		`indkey`:                Int2Vector,
		`indkey[0]`:             Smallint,
		`indclass[0:1]`:         OID.array(),
		`unnest(indclass)`:      OID,
	} {
		text := "with u as (select * from pg_catalog.pg_type, pg_index) select " + expression + " from u"
		if got := adapted(t, text, options()).result.typeAt(0); got != want {
			t.Errorf("%s: got %q, want %q", expression, got, want)
		}
	}
}

func TestOnlyAVectorStartsAtZero(t *testing.T) {
	wantSQL(t, "select indkey[0] as a, conkey[1] as b from pg_index, pg_constraint", options(),
		"select indkey[if((0) < 0, 0, (0) + 1)] as a, conkey[1] as b from pg_index, pg_constraint")
}

func TestAResultKeepsDuckDBsTypeIfTheAdaptersDoesNotFit(t *testing.T) {
	query := adapted(t, "select typinput, typoutput, typtype from pg_type", options())
	got := query.Columns([]Column{
		{Name: "typinput", Type: Integer}, {Name: "typoutput", Type: Text}, {Name: "typtype", Type: Text.array()},
	})
	if got[0].Type != regproc || got[1].Type != Text || got[2].Type != Text.array() {
		t.Errorf("got %v", got)
	}
}
