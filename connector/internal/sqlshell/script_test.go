package sqlshell

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

// In these scripts, | stands between the pieces.
var dividedScripts = []string{
	"select 1;\n|.mode csv\n|select ts\n.hour();\n|",
	"select 'a;\n.b;\n', $$;\n$$, E'\\';\n'; -- done\n|select 2; select\n3",
	"-- a;\n|/* b;\n*/\n|# it's\n|\n|.print ;\n|select \"open;\n",
}

func TestScriptIsDividedAsDuckDBDividesIt(t *testing.T) {
	for _, want := range dividedScripts {
		var got []string
		for p, err := range piecesOf(strings.NewReader(strings.ReplaceAll(want, "|", ""))) {
			if err != nil || p.isCommand != strings.HasPrefix(p.text, ".") {
				t.Errorf("%q: got %+v, %v", want, p, err)
			}
			got = append(got, p.text)
		}
		if !slices.Equal(got, strings.Split(want, "|")) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The script's writer has not finished, so a check that waited for its end would block.
func TestScriptIsCheckedStatementByStatement(t *testing.T) {
	const allowed = "create view v as\nselect props from events;\n"
	in, out := io.Pipe()
	defer out.Close()
	go io.WriteString(out, allowed+"select ';\n', max(\nprops['n']) from v;\n")

	var got strings.Builder
	c := checker{unnamed: slices.Clone(propertyTables), warnings: io.Discard}
	if err := c.pass(&got, in); got.String() != allowed || !strings.Contains(fmt.Sprint(err), "props['n'] is JSON") {
		t.Errorf("got %q, %v", &got, err)
	}
}

// FuzzScript checks that DuckDB gets a script unchanged, and that no search fails on its tokens.
func FuzzScript(f *testing.F) {
	for _, script := range dividedScripts {
		f.Add(script)
	}
	for clause := range lookupScripts {
		f.Add("from events " + clause)
	}
	for script := range shadowedFunctions {
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script string) {
		var got strings.Builder
		c := checker{named: propertyTables, warnings: io.Discard}
		err := c.pass(&got, strings.NewReader(script))
		if !strings.HasPrefix(script, got.String()) || (err == nil && got.Len() < len(script)) {
			t.Errorf("%q: got %q, %v", script, &got, err)
		}
		tokensOf(completeSQL(strings.NewReader(script))).functionsToShadow([]string{"events"})
	})
}
