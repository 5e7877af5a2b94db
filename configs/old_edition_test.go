package configs

import (
	"fmt"
	"strings"
	"testing"
)

// storedBy070 has what release 0.7.0 accepted, and a file may no longer have: edition 1, and a time zone
// without a column that uses it.
const storedBy070 = `tables: [{name: t, columns: [{name: id, type: int64}], primary_key: [id]}]
connectors:
- {name: a, edition: 1, topics: [a], table: t, time_zone: UTC}
- {name: b, edition: 2, topics: [b], table: t}
`

func TestEditionsInAFile(t *testing.T) {
	for edition, want := range map[string]string{"1": "there are no editions", "2": "", "3": "there are no editions"} {
		_, faults := testEnv{}.parse(t, "nyala.yaml", fmt.Sprintf(ineffectiveFile, "", "table: a, edition: "+edition))
		if (faults == nil) != (want == "") || !strings.Contains(fmt.Sprint(faults), want) {
			t.Errorf("edition %s: got %v, want %q", edition, faults, want)
		}
	}
}

func TestStoredDefinitionKeepsItsEditions(t *testing.T) {
	stored, err := ParseStoredDefinition(storedBy070)
	if err != nil {
		t.Fatal(err)
	}
	if text := stored.StoredDefinition(); !strings.Contains(text, "edition: 1") || !strings.Contains(text, "edition: 2") {
		t.Errorf("a node of 0.7.0 has another text than\n%s", text)
	}
}

// The nodes themselves submit the shown definition, for example to remove a connector.
func TestPulledDefinitionOfAnEarlierReleaseCanBeApplied(t *testing.T) {
	stored, err := ParseStoredDefinition(storedBy070)
	if err != nil {
		t.Fatal(err)
	}
	current := mustParse(t, nodeSections).WithDefinition(stored)

	pulled := current.ShownDefinition()
	if _, err := (Submission{Text: pulled}).Resolve(current, acceptAll); err != nil {
		t.Errorf("the unchanged definition: %v", err)
	}

	worse := strings.ReplaceAll(pulled, `time_zone: ""`, "time_zone: UTC")
	_, err = Submission{Text: worse}.Resolve(current, acceptAll)
	if !strings.Contains(fmt.Sprint(err), "connector b: time_zone: has no effect") {
		t.Errorf("another setting without effect: got %v", err)
	}
}

func TestShownDefinitionIsReadWithoutItsSecrets(t *testing.T) {
	c := mustParse(t, nodeSections+shop)
	shown, err := ParseShownDefinition(c.ShownDefinition())
	if err != nil || len(shown.Connectors) != len(c.Connectors) || len(shown.Connectors[0].HashColumns) == 0 {
		t.Errorf("got %+v, %v", shown, err)
	}
}
