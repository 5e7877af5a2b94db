package netns

// A network namespace and its device.

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

const deviceName = "test0"

// Host is a network namespace with one address. It is safe for concurrent use.
type Host struct {
	namespace, device *os.File
	mtu               int
}

// New creates a namespace on a thread that then exits. An open file keeps it alive.
func New(address netip.Prefix, mtu int) (h *Host, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if err = unix.Unshare(unix.CLONE_NEWNET); err == nil {
			h, err = Current(address, mtu)
		}
	}()
	<-done
	return h, err
}

// Current adds the device to the caller's namespace, which must be a new one.
func Current(address netip.Prefix, mtu int) (*Host, error) {
	if up, err := exec.Command("ip", "-brief", "link", "show", "up").Output(); err != nil || len(up) > 0 {
		return nil, errors.Join(fmt.Errorf("netns: want a new network namespace, got the links %q", up), err)
	}
	namespace, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, fmt.Errorf("netns: %w", err)
	}
	h := &Host{namespace: namespace, mtu: mtu}
	if h.device, err = openDevice(); err == nil {
		err = h.SetAddress(address)
	}
	if err != nil {
		h.Close()
		return nil, fmt.Errorf("netns: %w", err)
	}
	return h, nil
}

func openDevice() (*os.File, error) {
	request, err := unix.NewIfreq(deviceName)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "tun"), nil
}

// SetAddress replaces the host's address.
func (h *Host) SetAddress(address netip.Prefix) error {
	ip := h.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(fmt.Sprintf("link set lo up\naddress flush dev %[1]s\naddress add %[2]s dev %[1]s\n"+
		"link set %[1]s mtu %[3]d txqueuelen 10000 up\n", deviceName, address, h.mtu))
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}

// Command returns a command that runs in the namespace.
func (h *Host) Command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), h.namespace.Fd())}, args...)...)
}

// Forward passes each IP packet that the host sends to route, until Close. The buffer is reused.
func (h *Host) Forward(route func(packet []byte)) {
	for packet := make([]byte, h.mtu); ; {
		size, err := h.device.Read(packet)
		if err != nil {
			return
		}
		route(packet[:size])
	}
}

// Deliver passes an IP packet to the host. If that fails, the packet is lost.
func (h *Host) Deliver(packet []byte) { _, _ = h.device.Write(packet) }

// Close removes the device. The namespace ends with its last process.
func (h *Host) Close() {
	h.device.Close()
	h.namespace.Close()
}
