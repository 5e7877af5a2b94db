package demo

// The demo's SQL gateway, which runs only if DuckDB is installed.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/tools/child"
)

const (
	gatewayPort     = 5432
	gatewayHTTPPort = 7490

	gatewayStartLimit = 30 * time.Second
	gatewayStopLimit  = 2 * time.Second // a running statement does not delay the demo's end for longer
	gatewayPollEvery  = 50 * time.Millisecond
)

// gateway is a process of nyala sql --listen. The demo does not look for DuckDB itself: the
// gateway decides what it can use, and otherwise exits with the command that installs it.
type gateway struct {
	*child.Process
	address, http string
	log           string
}

// offerSQL starts the gateway, and prints its address or why there is none. The demo continues
// either way.
func (d *demo) offerSQL(ctx context.Context, end <-chan struct{}) {
	s, c := d.screen, d.cluster
	err := c.startGateway()
	if err == nil {
		err = c.gateway.awaitReady(ctx, end)
	}
	if err != nil {
		c.stopGateway()
		s.printf("continuing without the SQL gateway for psql: %v\n", err)
		return
	}
	s.printf("  sql        %s    log %s", s.in(bold, c.gateway.url()), c.gateway.log)
	s.printf("             http://%s/metrics\n", c.gateway.http)
}

// startGateway starts a gateway for all nodes, so that it continues while one is down.
func (c *cluster) startGateway() error {
	ports, err := launch.FreePorts(2, gatewayPort, gatewayHTTPPort)
	if err != nil {
		return err
	}
	g := &gateway{
		address: fmt.Sprint("127.0.0.1:", ports[0]),
		http:    fmt.Sprint("127.0.0.1:", ports[1]),
		log:     filepath.Join(c.dir, "logs", "sql.log"),
	}
	g.Process, err = child.StartLogged(g.log, c.program, "sql", "--config", c.config, "--listen", g.address, "--http", g.http,
		"--concurrency", "2", "--memory", "512MiB")
	if err != nil {
		return err
	}
	c.gateway = g
	return c.guard.watch(g.PID(), true)
}

// stopGateway stops the gateway, if there is one. Its exit status does not change the demo's.
func (c *cluster) stopGateway() {
	if c.gateway == nil {
		return
	}
	_ = c.gateway.Stop(gatewayStopLimit)
	_ = c.guard.watch(c.gateway.PID(), false) // close reports a guard that has failed
	c.gateway = nil
}

func (g *gateway) url() string { return "postgresql://demo@" + g.address + "/nyala" }

func (g *gateway) awaitReady(ctx context.Context, end <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, gatewayStartLimit)
	defer cancel()
	client := api.Client{Server: g.http, HTTP: http.DefaultClient}
	for {
		res, err := client.Do(ctx, http.MethodGet, "/ready", nil, nil)
		if err == nil {
			return res.Body.Close()
		}
		select {
		case <-time.After(gatewayPollEvery):
		case <-g.Done():
			reason := strings.TrimSpace(child.Tail(g.log, tailLines))
			return errors.New(strings.TrimPrefix(reason, "nyala: "))
		case <-end:
			return errors.New("its start was interrupted")
		case <-ctx.Done():
			return fmt.Errorf("it did not become ready: see %s", g.log)
		}
	}
}
