// Package netns creates network namespaces whose only link is a TUN device. A test forwards their
// packets itself, so the kernel's TCP sees real loss and delay without any kernel module, and no
// route leads to the machine's networks. It needs root on Linux, ip and nsenter.
package netns
