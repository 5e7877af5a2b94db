// Package prometheus tests the alert rules and the dashboard in packaging/monitoring with promtool
// and Prometheus. Run it with make test-monitoring.
package prometheus
