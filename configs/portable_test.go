package configs

import (
	"strings"
	"testing"
)

func TestPrintedTextIsQuotedForOtherReaders(t *testing.T) {
	c, err := ParseStoredDefinition(`
tables:
  - name: t
    columns:
      - {name: id, type: int64}
      - {name: price, type: decimal(12,2), default: 1.5}
      - {name: tags, type: list<map<string,decimal(5,1)>>, nullable: true}
      - {name: item, type: struct, nullable: true, fields: [{name: sizes, type: map<string,int32>}]}
      - {name: day, type: string, default: 2026-13-45}
      - {name: note, type: string, default: 'a "b,c" 2026-01-01'}
    primary_key: [id]`)
	if err != nil {
		t.Fatal(err)
	}
	for _, scalar := range []string{"decimal(12,2)", "list<map<string,decimal(5,1)>>", "map<string,int32>", "2026-13-45"} {
		for _, shown := range []string{c.ShownDefinition(), printed(t, c)} {
			if !strings.Contains(shown, `: "`+scalar+`"`) {
				t.Errorf("%s is not quoted in\n%s", scalar, shown)
			}
		}
		for _, compared := range []string{c.StoredDefinition(), c.ComparedText()} {
			if !strings.Contains(compared, ": "+scalar) {
				t.Errorf("%s is not as release 0.5.0 has it in\n%s", scalar, compared)
			}
		}
	}
	if again, err := ParseStoredDefinition(c.ShownDefinition()); err != nil || again.StoredDefinition() != c.StoredDefinition() {
		t.Errorf("the shown definition does not read back: %v\n%s", err, c.ShownDefinition())
	}
}
