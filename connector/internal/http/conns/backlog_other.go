//go:build !linux

package conns

// Other systems cannot reject new connections and keep their backlog.

import (
	"context"
	"net"
)

func emptyBacklog(context.Context, net.Listener) {}
