package pgcatalog

// The scripts that create and fill the catalog, and the names that they define.

import (
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// The engine's names for pg_catalog and information_schema.
const (
	Schema            = "memory.pg"
	InformationSchema = "memory.pg_information"
)

var (
	//go:embed postgres.sql
	postgresSQL string
	//go:embed setup.sql
	setupSQL string
	//go:embed functions.sql
	functionsSQL string
	//go:embed views.sql
	viewsSQL string
	//go:embed load.sql
	loadSQL string
)

// Setup returns the SQL that creates the catalog. Load must follow it.
var Setup = sync.OnceValue(func() string { return createTables() + postgresSQL + setupSQL + functionsSQL + viewsSQL })

// Load returns the SQL that replaces the catalog's tables. Equal tables result in equal text.
func Load(tables []Table) string {
	var script strings.Builder
	fmt.Fprintf(&script, "SET VARIABLE pg_tables = %s;\n", jsonExpression(describe(tables)))
	// The relations are recreated, because DELETE would not free their memory.
	for _, name := range slices.Sorted(maps.Keys(linesByName(loadSQL, "INSERT INTO memory."))) {
		script.WriteString(tableDefinitions()[name])
	}
	return script.String() + loadSQL
}

// Session returns the SQL that must precede each statement that uses the catalog. The names of the settings are in
// lower case, and session_authorization is the user.
func Session(settings map[string]string) string {
	all := maps.Clone(defaultSettings)
	maps.Copy(all, settings)
	return fmt.Sprintf("SET VARIABLE pg_settings = %s::MAP(TEXT, TEXT);\n", jsonExpression(all))
}

// Reset is the SQL that removes what Session has left in an engine. It also works without Setup.
const Reset = "RESET VARIABLE pg_settings;\n"

// SearchPath returns the schemas that a statement searches before the cluster's.
func SearchPath(usesCatalog bool) string {
	if usesCatalog {
		return Schema + ",memory.main"
	}
	return "memory.main"
}

// HasFunction reports whether Setup defines a function of pg_catalog.
func HasFunction(name string) bool { return functions()[name] != "" }

// defaultSettings are those that clients read, and that a session need not have.
var defaultSettings = map[string]string{
	"default_table_access_method":   "heap",
	"default_transaction_isolation": "read committed",
	"jit":                           "off",
	"max_index_keys":                "32",
	"search_path":                   "main",
	"server_version_num":            "150000",
	"session_authorization":         "nyala",
}

var functions = sync.OnceValue(func() map[string]string { return linesByName(functionsSQL+viewsSQL, "CREATE MACRO memory.pg.") })

// linesByName returns the lines of a script that start with a prefix, by the name that follows it.
func linesByName(script, prefix string) map[string]string {
	lines := map[string]string{}
	for line := range strings.Lines(script) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			lines[rest[:strings.IndexAny(rest, " (\n")]] = line
		}
	}
	return lines
}

// jsonExpression encodes a value so that DuckDB's shell sees none of its text.
func jsonExpression(value any) string {
	text, _ := json.Marshal(value) // strings, integers and booleans cannot fail
	return "decode(unhex('" + hex.EncodeToString(text) + "'))::JSON"
}
