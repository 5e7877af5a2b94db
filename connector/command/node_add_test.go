package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNodeAdd(t *testing.T) {
	d := newDraining(t)
	d.run("node", "add", "n2").want(t, exitUsage, "", "pass --peer and --http")
	d.run("node", "add", "n2", "--peer", ":7401", "--http", ":7481").want(t, exitUsage, "", "peer: ")
	d.run("node", "add", "n2", "--peer", "b:1", "--http", ":2").want(t, exitDone, "Node n2 was added at b:1.", "")

	file := filepath.Join(t.TempDir(), "nyala.yaml")
	write := func(others string) {
		text := "cluster: {name: c, nodes: [{id: n2, peer: 'b:1', http: ':2', data: b, rack: z}" + others + "]}"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	d.run("node", "add", "n2", "--config", file).want(t, exitUsage, "", "a cluster of its own")
	write(fmt.Sprintf(", {id: n1, peer: 'a:1', http: '%s', data: a}", d.Listener.Addr()))
	d.run("node", "add", "n2", "--config", file).want(t, exitDone, "Node n2 was added", "")
	const request = "POST n2/add?http=%3A2&peer=b%3A1"
	if got, want := strings.Join(d.asked, ", "), request+", "+request+"&rack=z"; got != want {
		t.Errorf("requested %q, want %q", got, want)
	}
}
