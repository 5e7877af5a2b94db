//go:build external

package nemesis

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"nyala/test/internal/netns"
	"nyala/tools/child"
)

var (
	byProxy = flag.Bool("nemesis.proxy", false, "use the proxy, even if network namespaces are allowed")
	inside  = flag.Bool("nemesis.inside", false, "the test sets it for itself, when it runs in its own network namespace")
)

// firstHost is the address of the test's process, with the broker and the clients. Nodes get the
// next ones. No route leads from there to the machine's networks.
var firstHost = netip.MustParseAddr("10.0.0.1")

// ranApart reruns the test in its own network namespace. It returns false if this is that run, or
// if namespaces are not permitted.
func ranApart(t *testing.T) bool {
	if *inside || *byProxy {
		return false
	}
	for _, program := range []string{"unshare", "nsenter", "ip"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("the test needs %s, or the flag -nemesis.proxy: %v", program, err)
		}
	}
	if out, err := exec.Command("unshare", "--net", "ip", "tuntap", "add", "mode", "tun").CombinedOutput(); err != nil {
		t.Logf("using a proxy as the network, because no namespace can be created: %v %s", err, out)
		return false
	}
	args := []string{"--net", os.Args[0], "-test.run=^" + t.Name() + "$", "-test.v", "-nemesis.inside"}
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "nemesis.") || f.Name == "test.short" {
			args = append(args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	cmd := exec.Command("unshare", args...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	run, err := child.Start(cmd)
	if err == nil {
		err = run.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
	return true
}

// hosts gives each node a network namespace with a TUN device, and forwards packets between them.
// The kernel's TCP thus sees real loss and delay, without any kernel module.
type hosts struct {
	*network
	t    *testing.T
	last netip.Addr
	all  sync.Map // *host by netip.Addr
}

type host struct {
	name string // the node's name; empty for the test
	*netns.Host
}

// newWiring returns hosts inside the test's own namespace, and otherwise a proxy.
func newWiring(t *testing.T, n *network) wiring {
	if !*inside {
		return newProxy(t, n)
	}
	h := &hosts{network: n, t: t, last: firstHost}
	if _, err := h.plugIn("", netns.Current); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *hosts) testHost() string { return firstHost.String() }

func (h *hosts) proxyAddress() string { return "" }

func (h *hosts) place(p *node) error {
	h.last = h.last.Next()
	added, err := h.plugIn(p.ID, netns.New)
	if err != nil {
		return err
	}
	return p.MoveTo(h.last.String(), added.Command().Args...)
}

const packetMax = 9000

// plugIn connects a namespace with the last address.
func (h *hosts) plugIn(name string, open func(netip.Prefix, int) (*netns.Host, error)) (*host, error) {
	namespace, err := open(netip.PrefixFrom(h.last, 16), packetMax)
	if err != nil {
		return nil, err
	}
	h.t.Cleanup(namespace.Close)
	added := &host{name, namespace}
	h.all.Store(h.last, added)
	go added.Forward(func(packet []byte) { h.route(added, packet) })
	return added, nil
}

// route delivers a TCP/IPv4 packet to its host, subject to the link's faults.
func (h *hosts) route(from *host, packet []byte) {
	if packet[0]>>4 != 4 || packet[9] != unix.IPPROTO_TCP {
		return
	}
	ports := packet[4*(packet[0]&0xf):]
	source := netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[12:])), binary.BigEndian.Uint16(ports))
	target := netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[16:])), binary.BigEndian.Uint16(ports[2:]))
	found, ok := h.all.Load(target.Addr())
	if !ok {
		return
	}
	to, called := found.(*host), h.nameOf(target.String())
	along := way{cmp.Or(from.name, h.nameOf(source.String())), cmp.Or(to.name, called)}
	dialed := along
	if called == "" {
		dialed = way{along.to, along.from}
	}
	switch l, _ := h.linkOf(along, dialed); {
	case l.blocked || rand.Float64() < l.loss:
	case l.delay > 0:
		late := bytes.Clone(packet)
		time.AfterFunc(l.delay, func() { to.Deliver(late) })
	default:
		to.Deliver(packet)
	}
}
