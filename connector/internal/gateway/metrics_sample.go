package gateway

// The metrics for the manual's generated page.

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/engine"
	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/spool"
)

// SampleMetrics returns the metrics of a gateway with TLS that has not started, so it needs neither
// DuckDB nor a cluster.
func SampleMetrics() prometheus.Gatherer {
	nodes := []*api.Client{{Server: "n1:7481"}}
	s := &Server{
		options:     Options{Nodes: nodes},
		cluster:     relay.NewCluster(nodes, nil),
		pool:        engine.NewPool(engine.Options{}),
		spools:      spool.NewStore("", 0, nil),
		certificate: new(certificate),
	}
	s.certificate.current.Store(&tls.Certificate{Leaf: new(x509.Certificate)})
	return newMetrics(s).registry
}
