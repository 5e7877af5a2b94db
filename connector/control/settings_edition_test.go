package control

import (
	"strings"
	"testing"

	"nyala/configs"
	"nyala/ingest/decode"
)

func TestEditionTwoNeedsTheThirdRules(t *testing.T) {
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
	}
}

func TestCopiedTimeNeedsFourthRules(t *testing.T) {
	s := settingsOf(configs.Connector{Add: []configs.Add{{Column: "at", From: configs.AddTime, Header: "sent"}}})
	if got := s.oldestRules(); got != decode.FourthRules {
		t.Errorf("got rules %d", got)
	}
}
