package ingest

import "testing"

func TestDecisionsIsUsedUnlessSettingsVersionsIsSet(t *testing.T) {
	version := func(v uint32) func() (*SettingsVersions, error) {
		return func() (*SettingsVersions, error) { return &SettingsVersions{Version: v}, nil }
	}
	for want, o := range map[uint32]Options{
		1: {Decisions: version(1)},
		2: {Decisions: version(1), SettingsVersions: version(2)},
	} {
		if got, err := o.settingsVersions(); err != nil || got.Version != want {
			t.Errorf("got %+v, %v, want version %d", got, err, want)
		}
	}
}
