package directory_test

import (
	"net"
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestNodesRestartWithoutDNS(t *testing.T) {
	withSite(t, secure, func(c site) {
		for why, err := range map[string]*net.DNSError{"no name server responds": {IsTimeout: true}, "no such host": {IsNotFound: true}} {
			c.DNS.Set(10*time.Second, err)
			for _, id := range c.IDs()[:3] {
				c.Kill(id, 0)
				c.Start(id)
			}
			c.Await("n1", 100)
			c.AwaitStatusText(true, "node n1, n2, n3: DNS lookups of n1, n2, n3 fail ("+why+"), so the last known addresses are used")
		}
		c.Must(c.Add("n1", machine("n4")))
		c.AwaitStatusText(true, "so no address is known")
		c.remove("n1", "n4")
		c.DNS.Set(0, nil)
		c.wantQuiet("n1", 3)
	})
}

func TestLookupsMayTakeLongerThanADial(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.DNS.Set(5*time.Second, nil)
		c.join("n4")
		c.Stop("n2")
		c.Must(vfs.ReplaceFile(c.Files("n2"), "data/n2/addresses.json", []byte("{damaged")))
		c.Start("n2")
		c.wantQuiet("n2", 4)
	})
}

func TestFreshAnswerReplacesTheLastAddress(t *testing.T) {
	withSite(t, secure, func(c site) {
		c.Stop("n2")
		c.DNS.Point("n2", "n7")
		c.Start("n2")
		if _, err := c.Nodes["n1"].Raft.Probe(c.T.Context(), "n2"); err != nil {
			c.T.Errorf("the first dial after the move: %v", err)
		}
		c.wantQuiet("n1", 3)

		c.Stop("n2")
		c.DNS.Set(5*time.Second, nil)
		c.DNS.Point("n2", "n8")
		c.Start("n2")
		c.wantQuiet("n1", 3)
	})
}

func TestSilentAddressOfAHostIsSkipped(t *testing.T) {
	withSite(t, plain, func(c site) {
		c.Isolate("n6", true)
		c.DNS.Point("n2", "n6", "n2")
		c.StartWith("n1", c.Disks["n1"])
		c.wantQuiet("n1", 3)
	})
}
