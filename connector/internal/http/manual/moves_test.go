package manual

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestReleasedAddressesWork(t *testing.T) {
	released, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}

	m, checked := New(repository), 0
	for line := range strings.Lines(string(released)) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		fields := strings.Fields(line)
		references := []string{folder + fields[0]}
		for _, anchor := range fields[1:] {
			references = append(references, references[0]+"#"+anchor)
		}

		for _, reference := range references {
			checked++
			if _, err := m.Section(reference); err != nil {
				t.Errorf("%v: add it to %s", err, movesFile)
			}
		}
	}
	if checked < 500 {
		t.Errorf("checked only %d addresses", checked)
	}
}

// A move from a section that exists would hide that section.
func TestMovesLeadFromWhatIsGoneToWhatExists(t *testing.T) {
	m := New(repository)
	exists := func(reference string) bool {
		name, anchor, _ := strings.Cut(reference, "#")
		page, err := m.Page(name)
		return err == nil && (anchor == "" || slices.ContainsFunc(page.blocks, func(e Element) bool { return e.id == anchor }))
	}

	for former, present := range m.moves() {
		if exists(former) || !exists(present) {
			t.Errorf("%s moves %s (exists: %t) to %s (exists: %t)", movesFile, former, exists(former), present, exists(present))
		}
	}
}
