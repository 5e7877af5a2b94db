package kafka

// Selection of ports outside the ephemeral range.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
)

// Ports are chosen below the ephemeral range. Otherwise an outgoing connection could take the port
// of a killed process before it restarts, and a client that dials that port could even connect to
// itself.
const (
	portFirst = 12_000
	portLast  = 32_000
	portTries = 1000
)

// FreePorts returns n loopback ports that are currently unused.
func FreePorts(n int) (ports []int, err error) {
	for try := 0; len(ports) < n; try++ {
		port := portFirst + rand.IntN(portLast-portFirst)
		l, listenErr := net.Listen("tcp", fmt.Sprintf("%s:%d", host, port))
		if err = errors.Join(err, listenErr); listenErr == nil {
			defer l.Close() // keep all open until the end, so that they differ
			ports = append(ports, port)
		} else if try == portTries {
			return nil, fmt.Errorf("kafka: free port: %w", err)
		}
	}
	return ports, nil
}
