//go:build nemesis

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
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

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
	name   string // the node's name; empty for the test
	device *os.File
}

// newWiring returns hosts inside the test's own namespace, and otherwise a proxy.
func newWiring(t *testing.T, n *network) wiring {
	if !*inside {
		return newProxy(t, n)
	}
	h := &hosts{network: n, t: t, last: firstHost}
	if err := h.plugIn(""); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *hosts) testHost() string { return firstHost.String() }

func (h *hosts) proxyAddress() string { return "" }

// place creates the namespace on a thread that then exits. An open file keeps it alive.
func (h *hosts) place(p *node) error {
	h.last = h.last.Next()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		done <- h.placeOnThisThread(p)
	}()
	return <-done
}

func (h *hosts) placeOnThisThread(p *node) error {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	namespace, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	h.t.Cleanup(func() { namespace.Close() })
	if err := h.plugIn(p.ID); err != nil {
		return err
	}
	return p.MoveTo(h.last.String(), "nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), namespace.Fd()))
}

const packetMax = 9000

// plugIn gives the namespace of this thread a device with the last address.
func (h *hosts) plugIn(name string) error {
	request, err := unix.NewIfreq("nemesis")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	added := &host{name, os.NewFile(uintptr(fd), "tun")}
	h.t.Cleanup(func() { added.device.Close() })
	if err != nil {
		return err
	}
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(fmt.Sprintf("link set lo up\naddress add %s/16 dev nemesis\nlink set nemesis mtu %d up\n",
		h.last, packetMax))
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	h.all.Store(h.last, added)
	go func() {
		for packet := make([]byte, packetMax); ; {
			size, err := added.device.Read(packet)
			if err != nil {
				return // it is closed
			}
			h.route(added, packet[:size])
		}
	}()
	return nil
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
	switch l, _ := h.linkOf(along, dialed); { // a write that fails is one more packet lost
	case l.blocked || rand.Float64() < l.loss:
	case l.delay > 0:
		late := bytes.Clone(packet)
		time.AfterFunc(l.delay, func() { _, _ = to.device.Write(late) })
	default:
		_, _ = to.device.Write(packet)
	}
}
