package pgcatalog

// Tests that need no engine. test/interop/postgres runs the scripts.

import (
	"strconv"
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestAnOIDDependsOnlyOnTheTablesName(t *testing.T) {
	events := Table{Schema: "main", Name: "events"}
	alone := describe([]Table{events})[0]
	among := describe([]Table{{Schema: "system", Name: "events"}, events, {Schema: "main", Name: "a"}})[1]
	if alone.OID != among.OID {
		t.Errorf("got %d among other tables, want %d", among.OID, alone.OID)
	}
}

func TestCollidingNamesGetDifferentOIDs(t *testing.T) {
	var tables []Table
	for i := range 100_000 { // enough for several collisions
		tables = append(tables, Table{Schema: "main", Name: strconv.Itoa(i)})
	}
	names := map[int]string{}
	for _, r := range describe(tables) {
		if names[r.OID] != "" {
			t.Fatalf("%s and %s have the OID %d", names[r.OID], r.Name, r.OID)
		}
		names[r.OID] = r.Name
	}
}

func TestLoadEncodesAllNamesAndIsRepeatable(t *testing.T) {
	const name = "canary';\n.print"
	a := Table{Schema: name, Name: name, Columns: []api.ExportColumn{{Name: name, Type: name}}, PrimaryKey: []string{name}}
	b := Table{Schema: "main", Name: "b"}
	settings := map[string]string{name: name, "session_authorization": name}
	script := Load([]Table{a, b})
	if strings.Contains(script+Session(settings), "canary") {
		t.Error("the script has a name as text")
	}
	if script != Load([]Table{b, a}) {
		t.Error("the same tables result in another script")
	}
}
