//go:build external

package clients

import (
	"os"
	"testing"

	"nyala/test/clients/internal/driver"
	"nyala/test/clients/internal/install"
	"nyala/test/internal/rig"
)

// checkReleasedDrivers runs the drivers of the last release, which use every call of their clients.
// They come from the history, and are built first with that release's clients and then with today's.
func (s *site) checkReleasedDrivers(t *testing.T) {
	const drivers = "test/clients/drivers"
	id := 1000 // above the rows of checkRollingRestart
	for _, c := range []struct{ name, released string }{{"old client", "clients"}, {"new client", drivers}} {
		t.Run(c.name, func(t *testing.T) {
			clone := install.Clone(t)
			rig.Check(t, os.RemoveAll(clone+"/"+drivers))
			rig.Check(t, os.RemoveAll(clone+"/"+c.released))
			rig.ExtractLastRelease(t, clone, drivers, c.released)
			for language, command := range driver.BuildIn(t, clone) {
				d := driver.Start(t, command)
				mustCall(t, d, s.open("load", "load", s.Addresses()...), driver.Request{Call: "writer"})
				id++
				for round := range 2 { // a writer and a scan, then a put and a get
					if err := writeAndRead(d, driver.Int(id), round); err != nil {
						t.Errorf("%s: %v", language, err)
					}
				}
			}
		})
	}
}
