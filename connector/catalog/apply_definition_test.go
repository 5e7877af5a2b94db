package catalog

import (
	"strings"
	"testing"
)

func TestReviseIsACompareAndSwap(t *testing.T) {
	c := &change{base: &Snapshot{Format: 6}}
	first := Revise{Revision: Revision{Number: 1, Text: "a"}, Online: true}
	for _, step := range []struct {
		command Command
		want    Code
	}{
		{MatchFiles{0, "f"}, Stale}, {first, Done}, {first, Unchanged},
		{Revise{Revision: Revision{Number: 1, Text: "b"}}, Stale}, {Revise{Revision: Revision{Number: 3, Text: "b"}}, Stale},
		{Revise{Revision: Revision{Number: 2, Text: "b"}, Drop: "none"}, TableNotFound}, {MatchFiles{2, "f"}, Stale},
		{MatchFiles{1, "f"}, Done}, {Revise{Revision: Revision{Number: 2, Text: "b"}, Files: "g"}, Done},
	} {
		c.now++
		if r := step.command.apply(c); r.Code != step.want {
			t.Fatalf("%+v: got %+v, want %s", step.command, r, step.want)
		}
	}
	if d := c.view().Definition; !d.Online || d.Ahead || d.Files != "g" {
		t.Errorf("got %+v", d)
	}
}

func TestRevisionsAreBoundedAndNeverDumped(t *testing.T) {
	c := &change{base: &Snapshot{Format: 6}}
	cmd := Revise{Revision: Revision{Text: strings.Repeat("hunter2 ", olderTextsBytes/8/2)}}
	for range revisionsKept + 5 {
		cmd.Revision.Number++
		cmd.apply(c)
	}
	kept := c.view().Definition.Revisions
	if len(kept) != revisionsKept || kept[0].Number != 6 || kept[revisionsKept-4].Text != "" || kept[revisionsKept-3].Text == "" {
		t.Errorf("got %d revisions from %d, want 100 from 6, and three texts", len(kept), kept[0].Number)
	}
	var out strings.Builder
	entry, _ := Encode(1, cmd)
	if DumpCommand(entry, &out) != nil || c.view().Dump(&out) != nil || strings.Contains(out.String(), "hunter2") {
		t.Errorf("got the dump %.500s", &out)
	}
}
