//go:build external

package clients

import (
	"testing"

	"nyala/test/clients/internal/driver"
)

func TestClients(t *testing.T) {
	drivers := driver.Build(t)
	s := startSite(t)
	t.Run("programs", s.checkRelease)
	t.Run("drivers of the last release", s.checkReleasedDrivers)
	t.Run("manual", func(t *testing.T) { s.checkRollingRestart(t, s.followManual(t), drivers) })
	t.Run("killed scan", func(t *testing.T) { s.checkKilledScan(t, drivers) })
	t.Run("exactly once", func(t *testing.T) { s.checkWriters(t, drivers) })
	t.Run("rebuild", func(t *testing.T) { checkRebuild(t, drivers) })
}
