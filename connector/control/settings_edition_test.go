package control

import (
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest/decode"
)

func TestEditionTwoWaitsForAllNodes(t *testing.T) {
	for edition := range 3 {
		s := settingsOf(configs.Connector{Format: configs.FormatJSON, Edition: edition})
		text, err := s.text(decode.NewestRules)
		if err != nil {
			t.Fatal(err)
		}
		second := edition == 2
		if strings.Contains(text, "edition") != second || (s.oldestRules() == decode.ThirdRules) != second {
			t.Errorf("edition %d has the text %s and needs rules %d", edition, text, s.oldestRules())
		}
		if got, err := parseSettings(text, decode.NewestRules); err != nil || got.Edition2() != second {
			t.Errorf("%s: got edition %d, %v", text, got.Edition, err)
		}
		for _, format := range []int{catalog.FormatRecords, catalog.FormatGuards} {
			known, _ := withKnownSettings([]catalog.Command{catalog.ChangeSettings{Connector: "app", Settings: text}}, format)
			if waits := len(known) == 0; waits != (second && format < catalog.FormatGuards) {
				t.Errorf("edition %d in a catalog of format %d waits: %v", edition, format, waits)
			}
		}
	}
}
