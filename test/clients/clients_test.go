//go:build external

package clients

import (
	"testing"

	"nyala/test/clients/internal/driver"
)

func TestClients(t *testing.T) {
	drivers := driver.Build(t)
	s := startSite(t)
	t.Run("programs of 0.4.0", s.checkRelease) // first, because they count the users
	t.Run("programs of 0.6.0", s.checkReleasedDrivers)
	t.Run("manual", func(t *testing.T) { s.checkRollingRestart(t, s.followManual(t), drivers) })
	t.Run("killed scan", func(t *testing.T) { s.checkKilledScan(t, drivers) })
	t.Run("exactly once", func(t *testing.T) { s.checkWriters(t, drivers) })
	t.Run("rebuild", func(t *testing.T) { checkRebuild(t, drivers) })
}
