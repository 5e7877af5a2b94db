package launch

// Selection of ports outside the ephemeral range.

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// Ports are chosen below the ephemeral range. Otherwise an outgoing connection could take the port
// of a killed process before it restarts, and a client that dials that port could even connect to
// itself.
const (
	portFirst = 12_000
	portLast  = 32_000
	portTries = 1000
)

// Each process tries the ports in order, from a random start. A port looks free until its owner
// listens on it, so random choices would give the same port to two clusters that start together.
var (
	portStart  = rand.Int64N(portLast - portFirst)
	portsTried atomic.Int64
)

// FreePorts returns n different loopback ports that are currently unused. The i-th is preferred[i],
// if there is one and it is free.
func FreePorts(n int, preferred ...int) (ports []int, err error) {
	for failures := 0; len(ports) < n; {
		port := nextPort()
		if failures == 0 && len(ports) < len(preferred) {
			port = preferred[len(ports)]
		}
		l, err := net.Listen("tcp", address(port))
		if err == nil {
			defer l.Close() // keep all open until the end, so that they differ
			ports, failures = append(ports, port), 0
		} else {
			failures++
			if failures == portTries {
				return nil, fmt.Errorf("cannot listen on 127.0.0.1: %w", err)
			}
		}
	}
	return ports, nil
}

func nextPort() int {
	return portFirst + int((portStart+portsTried.Add(1))%(portLast-portFirst))
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }
