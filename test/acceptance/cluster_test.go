//go:build external

package acceptance

import (
	"context"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

// No other test uses the released names, so this one checks that they still work.
func TestReleasedNamesRunACluster(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	b := rig.FakeKafka(t, broker.Options{Topics: []string{topic}})
	c := rig.Must(New("replaced below", t.TempDir(), b.Addresses()[0], 1))
	defer c.Close()
	c.Binary = rig.Must(Build(t.TempDir()))
	added := rig.Must(c.Add())
	rig.Check(t, added.MoveTo("localhost"))
	if !strings.HasPrefix(added.HTTP, "localhost:") || added.ID != "n2" {
		t.Errorf("added %s at %s, want n2 at localhost", added.ID, added.HTTP)
	}
	rig.Check(t, c.TakeOut(added))
	rig.Check(t, c.Replace(policyFail, policySkip))
	rig.Check(t, c.Nodes[0].Start())
	rig.Must(c.AwaitHealthy(ctx))
	rig.Must(c.Offsets(ctx, c.Any()))
	if _, err := c.Run(ctx, 0, "scan", "--no-such-flag"); ExitStatus(err) != 2 {
		t.Errorf("got %v, want exit status 2", err)
	}
	rig.Check(t, c.Nodes[0].Stop())
}
