//go:build external && linux

package network

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/tools/child"
)

var (
	nyala = flag.String("network.binary", "", "the absolute path of the nyala to test; by default it is built")
	keep  = flag.Bool("network.keep", false, "keep the logs also if all scenarios pass")
	root  = flag.String("network.inside", "", "the test sets it to its directory, when it runs in its own namespaces")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *root != "" || flag.Lookup("test.list").Value.String() != "" {
		m.Run()
	} else if err := runIsolated(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// runIsolated does what needs the machine's network, and runs the tests in new namespaces.
func runIsolated() error {
	if out, err := exec.Command("unshare", "--net", "--mount", "ip", "tuntap", "add", "mode", "tun").CombinedOutput(); err != nil {
		return fmt.Errorf("the test needs root, /dev/net/tun, unshare and ip: %w: %s", err, out)
	}
	if _, err := kafka.Fetch(context.Background(), ""); err != nil {
		return err
	}
	if _, err := fetchOldestKafka(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "nyala-network-")
	if err != nil {
		return err
	}
	if *nyala == "" {
		if *nyala, err = rig.Build(dir); err != nil {
			return err
		}
	}
	resolvers := filepath.Join(dir, "resolv.conf")
	if err := os.WriteFile(resolvers, fmt.Appendf(nil, "nameserver %s\nnameserver %s\n", hubAddress, secondResolver), 0o644); err != nil {
		return err
	}
	cmd := exec.Command("unshare", "--net", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, resolvers)
	cmd.Args = append(append(cmd.Args, os.Args...), "-network.inside="+dir, "-network.binary="+*nyala)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	fmt.Println("the logs are in", dir)
	run, err := child.Start(cmd)
	if err != nil {
		return err
	}
	if err := run.Wait(); err != nil || *keep {
		return err
	}
	return os.RemoveAll(dir)
}

func TestNetwork(t *testing.T) {
	fabric := newFabric(t)
	shared := startBrokers(t, 1)
	for i, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			brokers := shared
			if s.kafka != nil { // before any cluster runs, because a JVM's start takes all cores
				brokers = s.kafka(t)
			}
			if !s.timed {
				t.Parallel()
			}
			c := startCluster(t, s, fabric.newSubnet(t, byte(i+1)), brokers)
			s.fault(c)
			if s.lasts > 0 {
				c.observe(s.lasts, s.want...)
			}
			c.repair()
			c.load.checkExact()
		})
	}
}
